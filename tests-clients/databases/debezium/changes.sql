UPDATE types SET i4 = 8 WHERE id = 2; DELETE FROM types WHERE id = 2;
UPDATE two_keys SET t = 'two'; UPDATE two_keys SET a = 2 WHERE b = 1; DELETE FROM two_keys WHERE b = 1;
UPDATE whole SET n = 2; UPDATE whole SET id = 5 WHERE id = 1; DELETE FROM whole;
UPDATE large SET n = 2; DELETE FROM defaults;
BEGIN; INSERT INTO no_key VALUES (2, 'y'); INSERT INTO no_key VALUES (3, NULL), (4, NULL); COMMIT;
BEGIN; INSERT INTO no_key VALUES (9, 'never'); ROLLBACK;
SELECT pg_logical_emit_message(true, 'pre', 'body'); SELECT pg_logical_emit_message(false, 'pre', 'loose');
ALTER TABLE no_key ADD COLUMN c int DEFAULT 5; INSERT INTO no_key VALUES (4, 'z', 6);
TRUNCATE no_key; UPDATE "Other"."Mixed Case" SET "Va-lue" = NULL;
