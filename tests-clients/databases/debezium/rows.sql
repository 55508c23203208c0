INSERT INTO types VALUES (DEFAULT, true, B'1', B'10110', B'101100111000', B'0000000000000000', B'1011', 1, 2, 3, 4, 1.5, 2.25, 123.4500,
    12.3, 42, 12345678901234567890123, 12.34, 'ab', 'c', 'vär', 'free', 'text', 'CiText', 'z', '10.0.0.1/24', '10.0.0.0/8',
    '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05', '[1,5)', '[1.5,2.5]', '[2020-01-01 00:00,2020-01-02 00:00)',
    '[2020-01-01,2020-01-05)', '[1,9)', '[2020-01-01 00:00+00,2020-01-02 00:00+00)', '{"a": 1}', '{"b": [1, 2]}', 'a=>1, b=>NULL',
    '<a>1</a>', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'happy', 'a.b.c', 'a b', '\x00ff10', '(1.5,2.5)', 5, 1.5);
INSERT INTO types (i8, b12, f4, f8, n, m, n10) VALUES
    (-5, B'000000000001', 'NaN', 'Infinity', 'NaN', -1234.5, -0.05), (NULL, NULL, 1e10, 1e-10, 1e20, 0, 99999999.99),
    (NULL, NULL, NULL, NULL, 0.000, NULL, NULL), (NULL, NULL, NULL, NULL, -100, NULL, NULL), (NULL, NULL, NULL, NULL, 1e-7, NULL, NULL);
INSERT INTO times VALUES
    (DEFAULT_ID, '2020-02-29', '01:02:03.456789', '01:02:03.7', '01:02:03.72', '01:02:03.456', '01:02:03.456789', '01:02:03.456789+02',
     '01:02:03.25+00', '2020-02-29 01:02:03.456789', '2020-02-29 01:02:03', '2020-02-29 01:02:03.456', '2020-02-29 01:02:03.456789',
     '2020-02-29 01:02:03.456789+02', '2020-01-01 00:00:00.7+00', '2020-01-01 00:00:00.7+00', '1 year 2 mons 3 days 04:05:06.789');
INSERT INTO times (id, d, ti, ts, ts3, tz, tiz, iv) VALUES
    (DEFAULT_ID + 1, NULL, '24:00:00', 'infinity', '1969-12-31 23:59:59.999', '-infinity', '23:59:59-08', '-1 day'),
    (DEFAULT_ID + 2, NULL, '00:00:00', '-infinity', 'infinity', 'infinity', '01:02:03.5+05:30', '-1 mons +2 days -03:04:05.5'),
    (DEFAULT_ID + 3, '0001-01-01', NULL, '12020-01-01 00:00:00', NULL, '12020-01-01 01:02:03.5+00', NULL, '1.5 months'),
    (DEFAULT_ID + 4, '12020-01-01', NULL, '0044-03-15 01:02:03 BC', NULL, '0044-03-15 01:02:03+00 BC', NULL, 'PT0S');
INSERT INTO arrays VALUES
    (DEFAULT_ID, '{2}', '{1,2,NULL}', '{1}', '{{1,2},{3,4}}', '{a,"b c",NULL,"q\"x"}', '{abc}', '{1.50,2.25}', '{1.5,2}', '{2020-01-01}',
     '{01:02:03}', '{"2020-01-01 01:02:03"}', '{"2020-01-01 00:00:00+00"}', '{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}', '{t,f}', '{1.5,NaN}',
     '{1.5}', '{"{\"a\":1}"}', '{"a=>1"}', '{"\\x01","\\x0203"}', '{10.0.0.1}');
INSERT INTO arrays (id, t) VALUES (DEFAULT_ID + 1, '{}');
INSERT INTO others VALUES (DEFAULT_ID, '((0,0),(1,1))', '{1,2,3}', '((0,0),(1,1),(2,0))', '<(0,0),1>', '{[1,3),[5,7)}', '(1,x)', '16/B374D848', 't');
INSERT INTO defaults (id, e, i, j, l, r, s, t, cc, dd, ee, ff, gg, hh, ii, jj, kk, ll, mm, nn, oo, qq, rr) VALUES
    (DEFAULT_ID, 'e', '2020-01-01 00:00+00', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a12', true, 1, '\x02', '2020-01-01 00:00', 1, 1, '2020-01-01',
     'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{1}', '{}', 1, 1, '01:00', '2020-01-01 00:00+00', 1, B'101', '1 day', '2020-01-01', true);
INSERT INTO two_keys VALUES (DEFAULT_ID, 1, 'one');
INSERT INTO no_key VALUES (DEFAULT_ID, 'x');
INSERT INTO whole VALUES (DEFAULT_ID, 'b', 1);
INSERT INTO large VALUES (DEFAULT_ID, (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 200) g), 1);
INSERT INTO "Other"."Mixed Case" VALUES (DEFAULT_ID, 'v');
