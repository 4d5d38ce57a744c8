SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA alkstore;
CREATE FUNCTION alkstore.__alkstore_made_ready() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    NEW.made_ready = CAST(CAST(pg_catalog.pg_current_xact_id() AS text) AS bigint);
    RETURN NEW;
END $$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE alkstore.__alkstore_consumers (
    stream text NOT NULL,
    consumer text NOT NULL,
    "offset" bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_dead_jobs (
    id bigint NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    headers text,
    state text NOT NULL,
    priority bigint NOT NULL,
    run_at bigint NOT NULL,
    created_at bigint NOT NULL,
    expires_at bigint,
    attempts bigint NOT NULL,
    max_attempts bigint NOT NULL,
    visibility_timeout_s bigint NOT NULL,
    backoff_base_s bigint NOT NULL,
    dead_letter_retention_s bigint,
    worker_id text,
    claimed_at bigint,
    claim_expires_at bigint,
    last_error text,
    died_at bigint NOT NULL,
    retained_until bigint
);
CREATE TABLE alkstore.__alkstore_events (
    "offset" bigint NOT NULL,
    stream text NOT NULL,
    key text,
    payload bytea NOT NULL,
    headers text,
    created_at bigint NOT NULL
);
CREATE SEQUENCE alkstore.__alkstore_events_offset_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE alkstore.__alkstore_events_offset_seq OWNED BY alkstore.__alkstore_events."offset";
CREATE TABLE alkstore.__alkstore_jobs (
    id bigint NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    headers text,
    state text NOT NULL,
    priority bigint NOT NULL,
    run_at bigint NOT NULL,
    created_at bigint NOT NULL,
    expires_at bigint,
    attempts bigint NOT NULL,
    max_attempts bigint NOT NULL,
    visibility_timeout_s bigint NOT NULL,
    backoff_base_s bigint NOT NULL,
    dead_letter_retention_s bigint,
    worker_id text,
    claimed_at bigint,
    claim_expires_at bigint,
    last_error text,
    made_ready bigint DEFAULT ((pg_current_xact_id())::text)::bigint NOT NULL
)
WITH (autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05', fillfactor='50');
CREATE SEQUENCE alkstore.__alkstore_jobs_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE alkstore.__alkstore_jobs_id_seq OWNED BY alkstore.__alkstore_jobs.id;
CREATE TABLE alkstore.__alkstore_locks (
    name text NOT NULL,
    owner text NOT NULL,
    token bigint NOT NULL,
    expires_at bigint NOT NULL
)
WITH (fillfactor='70', autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05');
CREATE TABLE alkstore.__alkstore_records (
    key text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL,
    version text NOT NULL,
    expires_at bigint,
    owner text
)
WITH (fillfactor='80', autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05');
CREATE TABLE alkstore.__alkstore_revision (
    version_num character varying(32) NOT NULL
);
CREATE TABLE alkstore.__alkstore_schedules (
    name text NOT NULL,
    spec text NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    priority bigint NOT NULL,
    max_attempts bigint,
    expires bigint,
    headers text,
    next_fire_at bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_sequences (
    name text NOT NULL,
    value bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_version (
    version_num character varying(32) NOT NULL
);
ALTER TABLE ONLY alkstore.__alkstore_events ALTER COLUMN "offset" SET DEFAULT nextval('alkstore.__alkstore_events_offset_seq'::regclass);
ALTER TABLE ONLY alkstore.__alkstore_jobs ALTER COLUMN id SET DEFAULT nextval('alkstore.__alkstore_jobs_id_seq'::regclass);
INSERT INTO alkstore.__alkstore_consumers VALUES ('orders', 'behind', 2);
INSERT INTO alkstore.__alkstore_consumers VALUES ('orders', 'current', 3);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (1, 'emails', '\x22646561643a206578706972656422', NULL, 'dead', 0, 1700000000, 1700000000, 1700000001, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, 'expired', 1700000002, 3276800002);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (2, 'emails', '\x22646561643a206661696c656422', '{"trace":"größe"}', 'dead', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, 'déclined', 1700000002, 3276800002);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (3, 'emails', '\x22646561643a206f7574206f6620617474656d70747322', NULL, 'dead', 0, 1700000002, 1700000002, NULL, 1, 1, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, 'timed out', 1700000002, 3276800002);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (12, '__alkstore_outbox:hooks', '\x22646561643a206578706972656422', NULL, 'dead', 0, 1700000002, 1700000002, 1700000003, 0, 5, 60, 5, NULL, NULL, NULL, NULL, 'expired', 1700000004, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (13, '__alkstore_outbox:hooks', '\x22646561643a206661696c656422', '{"trace":"größe"}', 'dead', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 1700000064, 'déclined', 1700000004, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (14, '__alkstore_outbox:hooks', '\x22646561643a206f7574206f6620617474656d70747322', NULL, 'dead', 0, 1700000004, 1700000004, NULL, 1, 1, 60, 5, NULL, 'worker', 1700000004, 1700000064, 'timed out', 1700000004, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (28, 'plain', '\x7b226c6162656c223a2264656164222c227468656e223a226661696c227d', '{"alkstore-ref":"01a2b241f491e3d8b7e6891b3f52d15c","trace":"größe","alkstore-key":"28a3a5e81d1e89f0efc70b63bf717b92"}', 'dead', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:15907:09f5b88d', 1700000100, 1700000700, 'déclined', 1700000100, NULL);
INSERT INTO alkstore.__alkstore_events VALUES (2, 'orders', NULL, '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', NULL, 1700000004);
INSERT INTO alkstore.__alkstore_events VALUES (3, 'orders', 'ключ', '\x32', '{"trace":"größe"}', 1700000004);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'emails', '\x227265747279696e6722', NULL, 'delayed', 0, 3276800002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, NULL, NULL, NULL, 'try later', 776);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'emails', '\x2270726f63657373696e6722', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 3276800002, NULL, 779);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'emails', '\x226c65617365206578706972656422', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, NULL, 782);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'emails', '\x226c656173652065787069726564206f6e20746865206c61737420617474656d707422', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 1, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, NULL, 784);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'emails', '\x2264656c6179656422', NULL, 'delayed', 0, 3276800002, 1700000002, NULL, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 786);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'emails', '\x226578706972656422', NULL, 'ready', 0, 1700000002, 1700000002, 1700000022, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 787);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'emails', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', '{"trace":"größe"}', 'ready', 5, 1700000002, 1700000002, 3276800002, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 788);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, '__alkstore_outbox:hooks', '\x227265747279696e6722', NULL, 'delayed', 0, 3276800004, 1700000004, NULL, 1, 5, 60, 5, NULL, NULL, NULL, NULL, 'try later', 800);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, '__alkstore_outbox:hooks', '\x2270726f63657373696e6722', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 3276800004, NULL, 803);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, '__alkstore_outbox:hooks', '\x226c65617365206578706972656422', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 1700000064, NULL, 806);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, '__alkstore_outbox:hooks', '\x226c656173652065787069726564206f6e20746865206c61737420617474656d707422', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 1, 60, 5, NULL, 'worker', 1700000004, 1700000064, NULL, 808);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, '__alkstore_outbox:hooks', '\x2264656c6179656422', NULL, 'delayed', 0, 3276800004, 1700000004, NULL, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 810);
INSERT INTO alkstore.__alkstore_jobs VALUES (20, '__alkstore_outbox:hooks', '\x226578706972656422', NULL, 'ready', 0, 1700000004, 1700000004, 1700000024, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 811);
INSERT INTO alkstore.__alkstore_jobs VALUES (21, '__alkstore_outbox:hooks', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', '{"trace":"größe"}', 'ready', 5, 1700000004, 1700000004, 3276800004, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 812);
INSERT INTO alkstore.__alkstore_jobs VALUES (26, 'invoice', '\x7b22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f70696573223a327d', '{"alkstore-ref":"01a2b241f413a9f4ef652018bee66bbb"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 839);
INSERT INTO alkstore.__alkstore_jobs VALUES (29, 'plain', '\x7b226c6162656c223a227265747279696e67222c227468656e223a227265747279227d', '{"alkstore-ref":"01a2b241f4e6e4fbbd6f20299a5ef6f2","alkstore-key":"fb953e5a3df9c54d7930b2ccd59fabbe"}', 'delayed', 0, 1700000700, 1700000100, NULL, 1, 3, 600, 5, NULL, NULL, NULL, NULL, 'trÿ later', 853);
INSERT INTO alkstore.__alkstore_jobs VALUES (30, 'plain', '\x7b226c6162656c223a22756e6971756520756e74696c2073746172746564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f5367ae46c6ab851c0f1cdcd","alkstore-unique":"043a718774c572bd8a25adbeb1bfcd5c"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 857);
INSERT INTO alkstore.__alkstore_jobs VALUES (31, 'plain', '\x7b226c6162656c223a2273746172746564222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b241f53f9c56e6ac33fb05bf5219","alkstore-unique":"03494afd4248c42f5fa1237bf2eeebe7"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:15907:09f5b88d', 1700000100, 1700000700, NULL, 858);
INSERT INTO alkstore.__alkstore_jobs VALUES (32, 'plain', '\x7b226c6162656c223a226578706972696e67222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f5717ce6383c8099596f98cd"}', 'delayed', 0, 1700000698, 1700000100, 1700000699, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 863);
INSERT INTO alkstore.__alkstore_jobs VALUES (34, 'plain', '\x7b226c6162656c223a2263616e63656c6c6564207768696c652072756e6e696e67222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b241f59094555b5981efddc35d93"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:15907:09f5b88d', 1700000100, 1700000700, NULL, 866);
INSERT INTO alkstore.__alkstore_jobs VALUES (35, 'plain', '\x7b226c6162656c223a226c6f636b20686f6c646572222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b241f5df1a5232fdc24c073a9ece","alkstore-lock":"ключ/1"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:15907:09f5b88d', 1700000100, 1700000700, NULL, 871);
INSERT INTO alkstore.__alkstore_jobs VALUES (36, 'plain', '\x7b226c6162656c223a226c6f636b20776169746572222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f63f98154946b06848ffbefa","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 876);
INSERT INTO alkstore.__alkstore_jobs VALUES (38, 'capped', '\x7b226c6162656c223a22617420746865206c696d6974222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b241f64674b7a2855f428eee1a29"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:15907:09f5b88d', 1700000100, 1700000700, NULL, 879);
INSERT INTO alkstore.__alkstore_jobs VALUES (37, 'other@example.org', '\x7b226c6162656c223a226c6f636b20776169746572206f6620616e6f74686572207461736b222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f642cde0a5ad7af228f62d5b","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 877);
INSERT INTO alkstore.__alkstore_jobs VALUES (39, 'capped', '\x7b226c6162656c223a226f76657220746865206c696d6974222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f697a573b9870502c0f696c5"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 886);
INSERT INTO alkstore.__alkstore_jobs VALUES (42, 'metered', '\x7b226c6162656c223a226f766572207468652072617465222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f7040f8bd740632702b454f7"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 899);
INSERT INTO alkstore.__alkstore_jobs VALUES (43, 'paused', '\x7b226c6162656c223a22706175736564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b241f7061ac8c84a22855b8dd6c1"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 900);
INSERT INTO alkstore.__alkstore_locks VALUES ('held', 'owner', 1, 3276800004);
INSERT INTO alkstore.__alkstore_locks VALUES ('expired', 'owner', 2, 1700000005);
INSERT INTO alkstore.__alkstore_records VALUES ('options/capped', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed419e1bdded3aa1ef9338', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/every%20minute', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed780c94897f50c1a9cdca', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/invoice', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ede0a38e3b4443aec37641', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/metered', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ede79895f7a699a4e186e0', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/nightly', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed8a883433bfed151f0385', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/other%40example.org', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6edf61930c83f41546a45ec', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/paused', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed633fe17494e4d0254780', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed930a8bb55b3742ff6e40', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/rarely', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed90de6ead3accb302333b', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/unacknowledged', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}}', '01a2b241e6ed82ee6b0a7068fe771576', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/capped', '{"task": "capped", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e7525f310e295ebb4aa4c312', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/every%20minute', '{"task": "every minute", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e752b7f975a8782c24b4304d', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/invoice', '{"task": "invoice", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e75218cd38c064fe82300fd7', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/metered', '{"task": "metered", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e752d5b499827faba6a51021', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/nightly', '{"task": "nightly", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e7529f78f6a94ea352264cd1', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/other%40example.org', '{"task": "other@example.org", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e7522a27effab6c2d5accd35', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/paused', '{"task": "paused", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e752d5632d79dc6667b51975', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e75214328d94c1d3d398b7ee', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/rarely', '{"task": "rarely", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e752b19c7fe209437ddd5011', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/unacknowledged', '{"task": "unacknowledged", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b241e75228bd75140cddbe568c7d', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/rarely', '{"last": 1700000000, "since": {"every 3153600000 s": 1700000000}, "spec": "every 3153600000 s", "queue": "rarely", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "next": 3153600000}', '01a2b241e75f276643705f26335d52ec', 3185222400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/nightly', '{"last": 1700000000, "since": {"0 3 * * * (Europe/Berlin)": 1700000000}, "spec": "0 3 * * * (Europe/Berlin)", "queue": "nightly", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "next": 1700013600}', '01a2b241e770e06894e6e60b0de9cd67', 1731636000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/capped', '"708e33b0819d1d75c9a57277bf30164f"', '01a2b241e76fc5a9b6c06683beb9bf9b', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/every%20minute', '"775f09c30dd3c5c0a2faf6c529aafa27"', '01a2b241e76e8030dbf6842a73ca2549', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/invoice', '"4f53cda18c2baa0c0354bb5f9a3ecbe5"', '01a2b241e75ffb9fdf77aa013d14b0ed', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/23c7635941865d367e39006664509836', '0', '01a2b241f3d0c3ac6b80c7bf989ac508', 1700000160, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/23c7635941865d367e39006664509836', '0', '01a2b241f3d2c3d884954684e7499509', 1700000160, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/every%20minute', '{"last": 1700000100, "since": {"every 60 s": 1700000000}, "spec": "every 60 s", "queue": "every minute", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "next": 1700000160}', '01a2b241f3d4987ed7acda7a1ab1e056', 1731622560, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/metered', '"708e33b0819d1d75c9a57277bf30164f"', '01a2b241e770b33f63e12c09e7d81291', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/nightly', '"775f09c30dd3c5c0a2faf6c529aafa27"', '01a2b241e76ef9c6e52966f67233dc58', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/other%40example.org', '"708e33b0819d1d75c9a57277bf30164f"', '01a2b241e770fc386f2dafa1066f5ef4', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/paused', '"708e33b0819d1d75c9a57277bf30164f"', '01a2b241e7711366cf979fd21e6da0ba', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/plain', '"708e33b0819d1d75c9a57277bf30164f"', '01a2b241e77034c2afe79059244ab698', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/rarely', '"775f09c30dd3c5c0a2faf6c529aafa27"', '01a2b241e76e472d4fe42b223218f24b', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code/unacknowledged', '"708e33b0819d1d75c9a57277bf30164f"', '01a2b241e771537b8afc85e43b466be0', 1700086400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1699999980', '0', '01a2b241ef0238e82b048bf69843809b', 1700000120, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/paused', '{"queue": "paused", "since": 1700000100}', '01a2b241f3c7ca381e2709e15712db7f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/55bd3a5913e5a3450179eeceffa8d6fc', 'null', '01a2b241f41a795b5132c4a5801122a5', 1700000160, '01a2b241f41a795b5132c4a5801122a5');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/28a3a5e81d1e89f0efc70b63bf717b92', 'null', '01a2b241f491e3d8b7e6891b3f52d15c', 1700000160, '01a2b241f491e3d8b7e6891b3f52d15c');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f491e3d8b7e6891b3f52d15c/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f4a2074d8f8f1c594075b54e', 1700086500, '01a2b241f491e3d8b7e6891b3f52d15c');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f4e6e4fbbd6f20299a5ef6f2/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f4f92eef6c4da96d4d84a5aa', 1700086500, '01a2b241f4e6e4fbbd6f20299a5ef6f2');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/043a718774c572bd8a25adbeb1bfcd5c', 'null', '01a2b241f5367ae46c6ab851c0f1cdcd', 1700000160, '01a2b241f5367ae46c6ab851c0f1cdcd');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f53f9c56e6ac33fb05bf5219/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f55b01ad81d87d7a52e257a4', 1700086500, '01a2b241f53f9c56e6ac33fb05bf5219');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f576035b49bb851b9557a7ee/outcome', '{"task": "plain", "state": "cancelled", "attempts": 0}', '01a2b241f5833a08366d7ecebf966693', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2b241f59094555b5981efddc35d93', 'null', '01a2b241f5dbc65389837fa47bc5daba', 1700000160, '01a2b241f59094555b5981efddc35d93');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f5df1a5232fdc24c073a9ece/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f5ee5fc6f02ab2639718ebc1', 1700086500, '01a2b241f5df1a5232fdc24c073a9ece');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f69e9da8774618de1e37e4bf/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f6b326f4112a76aa55503887', 1700086500, '01a2b241f69e9da8774618de1e37e4bf');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f6dc8979613b5dcc11213be9/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f6efcb48ea488727204d6b87', 1700086500, '01a2b241f6dc8979613b5dcc11213be9');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1699999980/depth', '{}', '01a2b241f72f9bd116708510847f4c26', 1700000101, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/__alkstore_outbox%3Apaused', '{"queue": "__alkstore_outbox:paused", "since": 1700000100}', '01a2b241f3e032dac683e25f6fe77e16', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f41a795b5132c4a5801122a5/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f46289b292a28dcfb2a27414', 1700086500, '01a2b241f41a795b5132c4a5801122a5');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2b241f4e6e4fbbd6f20299a5ef6f2', 1700000160, '01a2b241f4e6e4fbbd6f20299a5ef6f2');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f59094555b5981efddc35d93/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f5a43c3a43c03399bd1065dd', 1700086500, '01a2b241f59094555b5981efddc35d93');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f64674b7a2855f428eee1a29/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f677c4cd9fc248699984ea09', 1700086500, '01a2b241f64674b7a2855f428eee1a29');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b241f70a69734e3f36c43848f9da/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b241f7154b2aca42a7ae78979ebf', 1700086500, '01a2b241f70a69734e3f36c43848f9da');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f3f711697c4a016c49ca3732/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"result":null}', '01a2b241f3f711697c4a016c49ca3732', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f3fb8bcdc9577e101d053fdb/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"result":null}', '01a2b241f3fb8bcdc9577e101d053fdb', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f3ffcf4ca21740fe42e2c890/outcome', '{"task":"invoice","state":"succeeded","attempts":1,"result":[{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},{"total":"10.50","due":"2024-01-02T03:04:00+00:00"}]}', '01a2b241f3ffcf4ca21740fe42e2c890', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2b241f491e3d8b7e6891b3f52d15c/28', 'null', '01a2b241f4aa151ab4a28f06235f2815', 1700003700, '01a2b241f491e3d8b7e6891b3f52d15c');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f491e3d8b7e6891b3f52d15c/error/1', '{"attempt": 1, "at": 1798286996.649867, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"attempts.py\", line 82, in execute\n    await executor.call(run)\n  File \"executor.py\", line 257, in _invoke\n    value = await (call_async(self._around, call) if self._around else call())\n            ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_tasks.py\", line 78, in _step\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2b241f4a937f65e4a152da3e012cb', 3276800100, '01a2b241f491e3d8b7e6891b3f52d15c');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f4e6e4fbbd6f20299a5ef6f2/error/1', '{"attempt": 1, "at": 1798286996.739101, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"attempts.py\", line 82, in execute\n    await executor.call(run)\n  File \"executor.py\", line 257, in _invoke\n    value = await (call_async(self._around, call) if self._around else call())\n            ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_tasks.py\", line 76, in _step\n    raise Retry(\"tr\u00ff later\", delay=LEASE)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2b241f503d97a4675328f32a0a238', 3276800100, '01a2b241f4e6e4fbbd6f20299a5ef6f2');
INSERT INTO alkstore.__alkstore_records VALUES ('lock/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2b241f5e67909ed3f389523ba7360', 1700000160, '01a2b241f5df1a5232fdc24c073a9ece');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f5df1a5232fdc24c073a9ece/progress', '[0.5, "h\u00e4lfte"]', '01a2b241f62c253f6531b6db29c5c533', 3276800100, '01a2b241f5df1a5232fdc24c073a9ece');
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/a116c9ed46d6207734a43317d30fd88f/01a2b241f63f98154946b06848ffbefa', '{"run_at": 1700000100, "until": 1700086500, "key": null}', '01a2b241f64ee7c564880a05350f3a09', 1700003700, '01a2b241f63f98154946b06848ffbefa');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f41a795b5132c4a5801122a5/outcome', '{"task":"plain","state":"succeeded","attempts":1,"result":"recorded"}', '01a2b241f41a795b5132c4a5801122a5', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f53f9c56e6ac33fb05bf5219/progress', '[0.5, "h\u00e4lfte"]', '01a2b241f562d2d41bf3d82118ddcf0f', 3276800100, '01a2b241f53f9c56e6ac33fb05bf5219');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f59094555b5981efddc35d93/progress', '[0.5, "h\u00e4lfte"]', '01a2b241f5c7e3e87de7de96deb4f671', 3276800100, '01a2b241f59094555b5981efddc35d93');
INSERT INTO alkstore.__alkstore_records VALUES ('limit/capped', '{"starts": [], "running": ["01a2b241f64674b7a2855f428eee1a29"]}', '01a2b241f662b87460cd4b5c8202e49f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/72da01e4392bff1c989b762d06271109/01a2b241f642cde0a5ad7af228f62d5b', '{"run_at": 1700000100, "until": 1700086500, "key": null}', '01a2b241f661bcb9250fb683fc802520', 1700003700, '01a2b241f642cde0a5ad7af228f62d5b');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f64674b7a2855f428eee1a29/progress', '[0.5, "h\u00e4lfte"]', '01a2b241f691b37d6f92deaa49475977', 3276800100, '01a2b241f64674b7a2855f428eee1a29');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f69e9da8774618de1e37e4bf/outcome', '{"task":"metered","state":"succeeded","attempts":1,"result":"recorded"}', '01a2b241f69e9da8774618de1e37e4bf', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('limit/metered', '{"starts": [[1700000100, 2, ""]], "running": []}', '01a2b241f6f067871ea218999cd8a380', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f6dc8979613b5dcc11213be9/outcome', '{"task":"metered","state":"succeeded","attempts":1,"result":"recorded"}', '01a2b241f6dc8979613b5dcc11213be9', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2b241e6e5d7b45b5f46645e4c7d41', '{"host": "host", "pid": 15907, "queues": [["capped", "host:15907:09f5b88d", 20, 1, false], ["every minute", "host:15907:09f5b88d", 20, 0, false], ["invoice", "host:15907:09f5b88d", 20, 0, false], ["metered", "host:15907:09f5b88d", 20, 0, false], ["nightly", "host:15907:09f5b88d", 20, 0, false], ["other@example.org", "host:15907:09f5b88d", 20, 0, false], ["paused", "host:15907:09f5b88d", 20, 0, false], ["plain", "host:15907:09f5b88d", 20, 3, false], ["rarely", "host:15907:09f5b88d", 20, 0, false], ["unacknowledged", "host:15907:09f5b88d", 20, 0, false]], "tasks": [], "jobs": [["plain", 31, 1, 1700000100], ["plain", 34, 1, 1700000100], ["plain", 35, 1, 1700000100], ["capped", 38, 1, 1700000100]], "started_at": 1700000000, "seen_at": 1700000100}', '01a2b241f712e5d7a8cfb967bb720673', 1700000145, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700000100', '0', '01a2b241f71639943bd094a55a1f32d7', 1700000220, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/compact', '0', '01a2b241f71e64b4fb5c2a2f6c1f1922', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b241f70a69734e3f36c43848f9da/outcome', '{"task":"unacknowledged","state":"succeeded","attempts":1,"result":"recorded"}', '01a2b241f70a69734e3f36c43848f9da', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/all/1699999200', '{"1699999980": [0, 0, 0, 0, 0, 0, 0]}', '01a2b241f72fbd877bb4181cd21abb0d', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "__alkstore_outbox:hooks": [0, 0, 0, 0, 0, 0, 1], "capped": [0, 0, 0, 0, 0, 0, 1], "emails": [0, 0, 0, 0, 0, 0, 1], "metered": [0, 0, 0, 0, 0, 0, 1], "paused": [0, 0, 0, 0, 0, 0, 1]}', '01a2b241f75f9464f7a56e7dff483def', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2b241f7623808dd477e3f0eabb1fa', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/01a2b241e6e5d7b45b5f46645e4c7d41', '{"every minute": [2, 0, 0, 2, 0, 0, null], "invoice": [1, 0, 0, 1, 0, 0, null], "plain": [1, 2, 1, 6, 0, 0, null], "capped": [0, 0, 0, 1, 0, 0, null], "metered": [2, 0, 0, 2, 0, 0, null], "unacknowledged": [1, 0, 0, 1, 0, 0, null]}', '01a2b241fee90fa89d8211f58f989ff5', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700000100/01a2b241e6e5d7b45b5f46645e4c7d41', '{"every minute": [0.0, 0.0, [[0, 2]]], "invoice": [0.0, 0.0, [[0, 1]]], "plain": [0.0, 0.0, [[0, 3]]], "metered": [0.0, 0.0, [[0, 2]]], "unacknowledged": [0.0, 0.0, [[0, 1]]]}', '01a2b241fee912067b7cacb1590e4bbe', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0002');
INSERT INTO alkstore.__alkstore_schedules VALUES ('due', '@every 1m', 'reports', '\x6e756c6c', 0, NULL, NULL, NULL, 1700000064);
INSERT INTO alkstore.__alkstore_schedules VALUES ('later', '@every 24h', 'reports', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', 2, 9, 600, '{"trace":"größe"}', 1700086404);
INSERT INTO alkstore.__alkstore_sequences VALUES ('lock', 4);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 4, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 44, true);
ALTER TABLE ONLY alkstore.__alkstore_consumers
    ADD CONSTRAINT __alkstore_consumers_pkey PRIMARY KEY (stream, consumer);
ALTER TABLE ONLY alkstore.__alkstore_dead_jobs
    ADD CONSTRAINT __alkstore_dead_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_events
    ADD CONSTRAINT __alkstore_events_pkey PRIMARY KEY ("offset");
ALTER TABLE ONLY alkstore.__alkstore_jobs
    ADD CONSTRAINT __alkstore_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_locks
    ADD CONSTRAINT __alkstore_locks_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_records
    ADD CONSTRAINT __alkstore_records_pkey PRIMARY KEY (key);
ALTER TABLE ONLY alkstore.__alkstore_revision
    ADD CONSTRAINT __alkstore_revision_pkey PRIMARY KEY (version_num);
ALTER TABLE ONLY alkstore.__alkstore_schedules
    ADD CONSTRAINT __alkstore_schedules_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_sequences
    ADD CONSTRAINT __alkstore_sequences_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_version
    ADD CONSTRAINT __alkstore_version_pkc PRIMARY KEY (version_num);
CREATE INDEX __alkstore_dead_jobs_queue ON alkstore.__alkstore_dead_jobs USING btree (queue, id);
CREATE INDEX __alkstore_dead_jobs_ref ON alkstore.__alkstore_dead_jobs USING btree (substr(headers, 18, 32)) WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_dead_jobs_retention ON alkstore.__alkstore_dead_jobs USING btree (queue, retained_until) WHERE (retained_until IS NOT NULL);
CREATE INDEX __alkstore_events_stream ON alkstore.__alkstore_events USING btree (stream, "offset");
CREATE INDEX __alkstore_jobs_delayed ON alkstore.__alkstore_jobs USING btree (queue, run_at, priority, expires_at) WHERE (state = 'delayed'::text);
CREATE INDEX __alkstore_jobs_expiry ON alkstore.__alkstore_jobs USING btree (queue, state, expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_jobs_processing ON alkstore.__alkstore_jobs USING btree (queue, claim_expires_at) WHERE (state = 'processing'::text);
CREATE INDEX __alkstore_jobs_ready ON alkstore.__alkstore_jobs USING btree (queue, priority DESC, run_at, id, expires_at) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_recent ON alkstore.__alkstore_jobs USING btree (made_ready, queue) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_ref ON alkstore.__alkstore_jobs USING btree (substr(headers, 18, 32)) WITH (fillfactor='45') WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_records_expiry ON alkstore.__alkstore_records USING btree (expires_at) WHERE (expires_at IS NOT NULL);
CREATE TRIGGER __alkstore_made_ready BEFORE UPDATE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((new.state = 'ready'::text)) EXECUTE FUNCTION alkstore.__alkstore_made_ready();
