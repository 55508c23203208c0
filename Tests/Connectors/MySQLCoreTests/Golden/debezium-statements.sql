CREATE TABLE users (id int PRIMARY KEY) CHARSET utf8
ALTER TABLE users ADD a varchar(20) CHARACTER SET 'utf8', ADD b char(3) CHARACTER SET `latin1`, ADD c text COLLATE 'koi8r_bin'
ALTER TABLE users DEFAULT CHARSET utf8mb4
ALTER TABLE users ADD d varchar(20)
ALTER TABLE users MODIFY ID int NOT NULL
CREATE TABLE legacy (Code char(2), n int, PRIMARY KEY (CODE, N)) COLLATE latin2_bin
ALTER TABLE legacy CONVERT TO CHARACTER SET 'cp1251'
CREATE TABLE _users_gho LIKE users
ALTER TABLE _users_gho ADD e enum('x,y', "z") NOT NULL AFTER id, ADD f national char, ADD g dec, ADD h bit, ADD i long varbinary
RENAME TABLE users TO _users_del, _users_gho TO users
DROP TABLE _users_del
ALTER TABLE legacy RENAME TO recent
CREATE TABLE counters (n serial, label varchar(5) binary, kind char(1) ascii) DEFAULT CHARSET='gbk'
