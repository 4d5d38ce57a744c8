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
CREATE FUNCTION alkstore.__alkstore_unpin() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
BEGIN
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records ',
        '(key, value, version) VALUES ($1, ''null'', $2) ON CONFLICT DO NOTHING')
    USING concat('gone/', TG_TABLE_NAME, '/', OLD.id), OLD.pinned_ref;
    RETURN NULL;
END $_$;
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
    retained_until bigint,
    reported bigint,
    pinned_ref text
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
CREATE TABLE alkstore.__alkstore_finished_jobs (
    ref text NOT NULL COLLATE pg_catalog."C",
    job_id bigint NOT NULL,
    task text NOT NULL COLLATE pg_catalog."C",
    queue text COLLATE pg_catalog."C",
    state text NOT NULL,
    arguments json NOT NULL,
    headers json NOT NULL,
    priority bigint NOT NULL,
    attempts bigint NOT NULL,
    worker text,
    error text,
    enqueued_at bigint NOT NULL,
    started_at double precision,
    finished_at double precision NOT NULL,
    keep_until bigint NOT NULL,
    details json
)
WITH (autovacuum_vacuum_scale_factor='0.05', autovacuum_analyze_scale_factor='0.02');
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
    made_ready bigint DEFAULT ((pg_current_xact_id())::text)::bigint NOT NULL,
    wait_reason text,
    wait_since bigint,
    wait_until bigint,
    pinned_ref text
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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (1, 'emails', '\x22646561643a206578706972656422', NULL, 'dead', 0, 1700000000, 1700000000, 1700000001, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, 'expired', 1700000002, 3276800002, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (2, 'emails', '\x22646561643a206661696c656422', '{"trace":"größe"}', 'dead', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, 'déclined', 1700000002, 3276800002, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (3, 'emails', '\x22646561643a206f7574206f6620617474656d70747322', NULL, 'dead', 0, 1700000002, 1700000002, NULL, 1, 1, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, 'timed out', 1700000002, 3276800002, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (12, '__alkstore_outbox:hooks', '\x22646561643a206578706972656422', NULL, 'dead', 0, 1700000002, 1700000002, 1700000003, 0, 5, 60, 5, NULL, NULL, NULL, NULL, 'expired', 1700000004, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (13, '__alkstore_outbox:hooks', '\x22646561643a206661696c656422', '{"trace":"größe"}', 'dead', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 1700000064, 'déclined', 1700000004, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (14, '__alkstore_outbox:hooks', '\x22646561643a206f7574206f6620617474656d70747322', NULL, 'dead', 0, 1700000004, 1700000004, NULL, 1, 1, 60, 5, NULL, 'worker', 1700000004, 1700000064, 'timed out', 1700000004, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (28, 'plain', '\x7b226c6162656c223a2264656164222c227468656e223a226661696c227d', '{"alkstore-ref":"01a2b893d11e7714723fd4f018fcb517","trace":"größe","alkstore-key":"28a3a5e81d1e89f0efc70b63bf717b92"}', 'dead', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:27856:207f65a2', 1700000100, 1700000700, 'déclined', 1700000100, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_events VALUES (2, 'orders', NULL, '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', NULL, 1700000004);
INSERT INTO alkstore.__alkstore_events VALUES (3, 'orders', 'ключ', '\x32', '{"trace":"größe"}', 1700000004);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'emails', '\x227265747279696e6722', NULL, 'delayed', 0, 3276800002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, NULL, NULL, NULL, 'try later', 778, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'emails', '\x2270726f63657373696e6722', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 3276800002, NULL, 781, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'emails', '\x226c65617365206578706972656422', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, NULL, 784, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'emails', '\x226c656173652065787069726564206f6e20746865206c61737420617474656d707422', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 1, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, NULL, 786, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'emails', '\x2264656c6179656422', NULL, 'delayed', 0, 3276800002, 1700000002, NULL, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 788, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'emails', '\x226578706972656422', NULL, 'ready', 0, 1700000002, 1700000002, 1700000022, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 789, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'emails', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', '{"trace":"größe"}', 'ready', 5, 1700000002, 1700000002, 3276800002, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 790, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, '__alkstore_outbox:hooks', '\x227265747279696e6722', NULL, 'delayed', 0, 3276800004, 1700000004, NULL, 1, 5, 60, 5, NULL, NULL, NULL, NULL, 'try later', 802, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, '__alkstore_outbox:hooks', '\x2270726f63657373696e6722', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 3276800004, NULL, 805, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, '__alkstore_outbox:hooks', '\x226c65617365206578706972656422', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 1700000064, NULL, 808, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, '__alkstore_outbox:hooks', '\x226c656173652065787069726564206f6e20746865206c61737420617474656d707422', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 1, 60, 5, NULL, 'worker', 1700000004, 1700000064, NULL, 810, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, '__alkstore_outbox:hooks', '\x2264656c6179656422', NULL, 'delayed', 0, 3276800004, 1700000004, NULL, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 812, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (20, '__alkstore_outbox:hooks', '\x226578706972656422', NULL, 'ready', 0, 1700000004, 1700000004, 1700000024, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 813, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (21, '__alkstore_outbox:hooks', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', '{"trace":"größe"}', 'ready', 5, 1700000004, 1700000004, 3276800004, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 814, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (24, 'invoice', '\x7b22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f70696573223a327d', '{"alkstore-ref":"01a2b893cffcb325d29631360347018f"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 841, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (29, 'plain', '\x7b226c6162656c223a227265747279696e67222c227468656e223a227265747279227d', '{"alkstore-ref":"01a2b893d18fca7ce906bf824f8aec7a","alkstore-key":"fb953e5a3df9c54d7930b2ccd59fabbe"}', 'delayed', 0, 1700000700, 1700000100, NULL, 1, 3, 600, 5, NULL, NULL, NULL, NULL, 'trÿ later', 855, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (34, 'plain', '\x7b226c6162656c223a2263616e63656c6c6564207768696c652072756e6e696e67222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b893d27654305c97ef2613b28f76"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:27856:207f65a2', 1700000100, 1700000700, NULL, 869, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (35, 'plain', '\x7b226c6162656c223a226c6f636b20686f6c646572222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b893d2c683b88c6df831ce002b4d","alkstore-lock":"ключ/1"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:27856:207f65a2', 1700000100, 1700000700, NULL, 879, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (30, 'plain', '\x7b226c6162656c223a22756e6971756520756e74696c2073746172746564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d201a81bdedc1e32ff84f969","alkstore-unique":"043a718774c572bd8a25adbeb1bfcd5c"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 859, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (31, 'plain', '\x7b226c6162656c223a2273746172746564222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b893d20efc1b4a2764e74ccd0564","alkstore-unique":"03494afd4248c42f5fa1237bf2eeebe7"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:27856:207f65a2', 1700000100, 1700000700, NULL, 860, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (32, 'plain', '\x7b226c6162656c223a226578706972696e67222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d24f570f3821c7bcdfc7164d"}', 'delayed', 0, 1700000698, 1700000100, 1700000699, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 865, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (38, 'capped', '\x7b226c6162656c223a22617420746865206c696d6974222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2b893d32fd39b205bfcd3fde1af4e"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:27856:207f65a2', 1700000100, 1700000700, NULL, 887, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (39, 'capped', '\x7b226c6162656c223a226f76657220746865206c696d6974222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d400969152d6457d1a08d61c"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 896, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (36, 'plain', '\x7b226c6162656c223a226c6f636b20776169746572222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d31e36662e49585e38ba9dc5","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 884, 'lock', 1700000100, 1700086500, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (37, 'other@example.org', '\x7b226c6162656c223a226c6f636b20776169746572206f6620616e6f74686572207461736b222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d32adb8c63fd68b695bd3795","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 886, 'lock', 1700000100, 1700086500, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (42, 'metered', '\x7b226c6162656c223a226f766572207468652072617465222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d47a75154f08e991e5de511a"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 909, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (43, 'paused', '\x7b226c6162656c223a22706175736564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2b893d47e2c23f47349b9500f1019"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 910, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_locks VALUES ('held', 'owner', 2, 3276800004);
INSERT INTO alkstore.__alkstore_locks VALUES ('expired', 'owner', 3, 1700000005);
INSERT INTO alkstore.__alkstore_records VALUES ('task/capped', '{"task": "capped", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26e19dd29fa6966d0615cf1', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/every%20minute', '{"task": "every minute", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26ec68d90969dd36605d468', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/invoice', '{"task": "invoice", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26ecfb762ee0886cc8dba2c', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/metered', '{"task": "metered", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26eae0867eedcef22f12568', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/nightly', '{"task": "nightly", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26e80a35df3fd4066bfa351', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/other%40example.org', '{"task": "other@example.org", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26e2f33d9818595cba3f667', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/paused', '{"task": "paused", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26e8e7d7db41c449ca89d8a', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26e182132ccd49decce30f5', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/rarely', '{"task": "rarely", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26f0ef8f4c42a95974ad105', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/unacknowledged', '{"task": "unacknowledged", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2b893c26f94d6dc3acf8f1383cc86', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/capped', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c24874d2468ccf3e207e5dcf', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/every%20minute', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c24854a355223641cac24f4d', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/invoice', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c248b2428858fbd563d12e32', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/metered', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c248076eef8a7d033df24220', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/nightly', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c24839fa411355f2614d3a19', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/other%40example.org', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c248647cb441ad2acc79180f', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/paused', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c2480469caddb8da13041cae', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c248b25e96c7b652ef6b531a', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/rarely', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c248679d75a94d2ea0db3eb5', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/unacknowledged', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "var_keyword": null}', '01a2b893c2489aa67929343bebf98e80', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/1f5cb49b00bc8f3acf36f9970fd1fc0d', '1699996460', '01a2b893c382810bd962d83b5396bda2', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/2a3b62b53ddb9f167b63d22202a36081', '1699996460', '01a2b893c3828caa044ae50ee99e0859', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/52d6e3de4fa0dcc29946695f93940c3e', '1699996460', '01a2b893c38210ac17d29882bceedde7', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/5a194219907fbbede83523b4776c9948', '1699996460', '01a2b893c382ecd952adc5626993b49c', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/6ee0e35f3aceacb406adc2ebd0b05aaf', '1699996460', '01a2b893c382af1e557213cd37ff45bf', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/72da01e4392bff1c989b762d06271109', '1699996460', '01a2b893c382a0a5885aec3f72efc8df', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/23c7635941865d367e39006664509836', '0', '01a2b893cfbe1086251abc1dcb0c3a14', 1700000160, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2b893cfc3cfed545d8a83d57e5fab', 1700604900, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1699996460', '01a2b893c382ffe2e793ca1940b08192', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a7a9dc5bcf71adb2edc202814060a5ab', '1699996460', '01a2b893c382091f438d00f4d9b7cf75', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/cce668391dc6b0e37ac89ec7ba0661ee', '1699996460', '01a2b893c38271ef21284fd9ede3cf7a', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f5b68379af7eaf26e6a46664180bb01f', '1699996460', '01a2b893c382af41b34760c8134126f1', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/nightly', '{"last": 1700000000, "since": {"0 3 * * * (Europe/Berlin)": 1700000000}, "spec": "0 3 * * * (Europe/Berlin)", "catch_up": 1, "using": {}, "hooks": false, "queue": "nightly", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "next": 1700013600}', '01a2b893c3c9cefb3b199159ef4f8efc', 1731636000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/rarely', '{"last": 1700000000, "since": {"every 3153600000 s": 1700000000}, "spec": "every 3153600000 s", "catch_up": 1, "using": {}, "hooks": false, "queue": "rarely", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "next": 3153600000}', '01a2b893c3cf895a6512ea689b6b8986', 3185222400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/schedules/changed', 'null', '01a2b893c3e57f64db63d82238be0140', 1731622400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1699999980', '0', '01a2b893ca7582cd6f06cbfdfd22b0c9', 1700000120, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/__alkstore_outbox%3Apaused', '{"queue": "__alkstore_outbox:paused", "since": 1700000100}', '01a2b893cfce8e70d88623961e108bba', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/every%20minute', '{"last": 1700000100, "since": {"every 60 s": 1700000000}, "spec": "every 60 s", "catch_up": 100, "using": {}, "hooks": false, "queue": "every minute", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "next": 1700000160}', '01a2b893cfe7fec703f11c7008bc1a39', 1731622560, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893cfe79dd144baa6e349d8ac1d/outcome', '{"task":"invoice","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":[{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},{"total":"10.50","due":"2024-01-02T03:04:00+00:00"}]}', '01a2b893cfe79dd144baa6e349d8ac1d', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d012c4eddceb2b57ec027470/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d0c305bd8fbe7a45f6914ead', 1700086500, '01a2b893d012c4eddceb2b57ec027470');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d11e7714723fd4f018fcb517/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d13e5f16643f88cb096bb5b5', 1700086500, '01a2b893d11e7714723fd4f018fcb517');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2b893d11e7714723fd4f018fcb517/28', 'null', '01a2b893d14b70add25adba4888d6547', 1700003700, '01a2b893d11e7714723fd4f018fcb517');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d11e7714723fd4f018fcb517/error/1', '{"attempt": 1, "at": 1798393024.8435993, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"attempts.py\", line 81, in execute\n    await executor.call(run)\n  File \"executor.py\", line 296, in _invoke\n    value = await context.follow(call)\n            ^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"attempt.py\", line 99, in follow\n    value = await call()\n            ^^^^^^^^^^^^\n  File \"sample_tasks.py\", line 78, in _step\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2b893d14b11c999c0e613bd4b48b0', 3276800100, '01a2b893d11e7714723fd4f018fcb517');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2b893d11e7714723fd4f018fcb517/attempt-28-1', '{"attempt": 1, "state": "dead", "from": 1700000100, "to": 1700000100, "worker": "host:27856:207f65a2", "error": "Fail: d\u00e9clined"}', '01a2b893d14be7f4015a50e711fccb86', 3276800100, '01a2b893d11e7714723fd4f018fcb517');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2b893d18fca7ce906bf824f8aec7a', 1700000160, '01a2b893d18fca7ce906bf824f8aec7a');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d25314527a37f4f4d5475bbd/outcome', '{"task": "plain", "state": "cancelled", "attempts": 0}', '01a2b893d2647bff33b6fa8f0be8977b', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/compact', '0', '01a2b893d27ec24529fd26eeadbd9750', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d27654305c97ef2613b28f76/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d288a3e2a31cde891ba6352c', 1700086500, '01a2b893d27654305c97ef2613b28f76');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1699999980/depth', '{}', '01a2b893d28e73997c9d099269572486', 1700000101, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2b893d2ab0ac539a28f4a63ae2d73', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d2c683b88c6df831ce002b4d/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d2f119a166a8e73baf28b7eb', 1700086500, '01a2b893d2c683b88c6df831ce002b4d');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d2c683b88c6df831ce002b4d/progress', '[0.5, "h\u00e4lfte"]', '01a2b893d30f1f5b123f9e995d540aa6', 3276800100, '01a2b893d2c683b88c6df831ce002b4d');
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/a116c9ed46d6207734a43317d30fd88f/01a2b893d31e36662e49585e38ba9dc5', '{"run_at": 1700000100, "until": 1700086500, "key": null, "run": [1700000100, 0], "stored": false}', '01a2b893d3340d306745e4fa5c106118', 1700003700, '01a2b893d31e36662e49585e38ba9dc5');
INSERT INTO alkstore.__alkstore_records VALUES ('pause/paused', '{"queue": "paused", "since": 1700000100}', '01a2b893cfbae68dedcacec0e753d48e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/55bd3a5913e5a3450179eeceffa8d6fc', 'null', '01a2b893d012c4eddceb2b57ec027470', 1700000160, '01a2b893d012c4eddceb2b57ec027470');
INSERT INTO alkstore.__alkstore_records VALUES ('lastrun/periodic/every%20minute', '{"at": 1700000100, "job": "01a2b893cfeccc64dcc9545d5a0f4041"}', '01a2b893d03a0c956b4ade686fa161bb', 1769120100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893cfc1ab6f000b8770d5787262/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":null}', '01a2b893cfc1ab6f000b8770d5787262', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893cfeccc64dcc9545d5a0f4041/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":null}', '01a2b893cfeccc64dcc9545d5a0f4041', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d012c4eddceb2b57ec027470/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":"recorded"}', '01a2b893d012c4eddceb2b57ec027470', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/28a3a5e81d1e89f0efc70b63bf717b92', 'null', '01a2b893d11e7714723fd4f018fcb517', 1700000160, '01a2b893d11e7714723fd4f018fcb517');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d18fca7ce906bf824f8aec7a/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d1aa7a62ed8b29a0a29084e4', 1700086500, '01a2b893d18fca7ce906bf824f8aec7a');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d18fca7ce906bf824f8aec7a/error/1', '{"attempt": 1, "at": 1798393024.9515622, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"attempts.py\", line 81, in execute\n    await executor.call(run)\n  File \"executor.py\", line 296, in _invoke\n    value = await context.follow(call)\n            ^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"attempt.py\", line 99, in follow\n    value = await call()\n            ^^^^^^^^^^^^\n  File \"sample_tasks.py\", line 76, in _step\n    raise Retry(\"tr\u00ff later\", delay=LEASE)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2b893d1b78f81ba70d2eb102478e0', 3276800100, '01a2b893d18fca7ce906bf824f8aec7a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2b893d18fca7ce906bf824f8aec7a/attempt-29-1', '{"attempt": 1, "state": "failed", "from": 1700000100, "to": 1700000100, "worker": "host:27856:207f65a2", "error": "Retry: tr\u00ff later"}', '01a2b893d1b726af7044f4faeef94180', 3276800100, '01a2b893d18fca7ce906bf824f8aec7a');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/043a718774c572bd8a25adbeb1bfcd5c', 'null', '01a2b893d201a81bdedc1e32ff84f969', 1700000160, '01a2b893d201a81bdedc1e32ff84f969');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d20efc1b4a2764e74ccd0564/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d23b09fccf82c1ef689821da', 1700086500, '01a2b893d20efc1b4a2764e74ccd0564');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d20efc1b4a2764e74ccd0564/progress', '[0.5, "h\u00e4lfte"]', '01a2b893d24666c3cc28912da7e58a75', 3276800100, '01a2b893d20efc1b4a2764e74ccd0564');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700000100', '0', '01a2b893d26f9a54accff46e9db1a6ab', 1700000220, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/all/1699999200', '{"1699999980": [0, 0, 0, 0, 0, 0, 0]}', '01a2b893d28e6328e9dcdaf9d91175f3', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "__alkstore_outbox:hooks": [0, 0, 0, 0, 0, 0, 1], "emails": [0, 0, 0, 0, 0, 0, 1]}', '01a2b893d2a30d121f3afeeb53fb72d2', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d27654305c97ef2613b28f76/progress', '[0.5, "h\u00e4lfte"]', '01a2b893d2ab91da2fdaf6471d823165', 3276800100, '01a2b893d27654305c97ef2613b28f76');
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2b893d27654305c97ef2613b28f76', 'null', '01a2b893d2bd66f1440de5eb429b4346', 1700000160, '01a2b893d27654305c97ef2613b28f76');
INSERT INTO alkstore.__alkstore_records VALUES ('lock/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2b893d2e6155128a9e8a6232dd663', 1700000160, '01a2b893d2c683b88c6df831ce002b4d');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2b893d387c93ebeba1c79b83a71d6', 1700086500, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('limit/capped', '{"starts": [], "running": ["01a2b893d32fd39b205bfcd3fde1af4e"]}', '01a2b893d3a4ed8ba2fa3315ac89368d', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/01a2b893c23b90d36216211368791211', '{"invoice": [1, 0, 0, 1, 0, 0, null], "every minute": [2, 0, 0, 2, 0, 0, null], "plain": [1, 2, 1, 6, 0, 0, null], "capped": [0, 0, 0, 1, 0, 0, null], "metered": [2, 0, 0, 2, 0, 0, null], "unacknowledged": [1, 0, 0, 1, 0, 0, null]}', '01a2b893da6f8920b3d0d7db18177989', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700000100/01a2b893c23b90d36216211368791211', '{"invoice": [0.0, 0.0, [[0, 1]]], "every minute": [0.0, 0.0, [[0, 2]]], "plain": [0.0, 0.0, [[0, 3]]], "metered": [0.0, 0.0, [[0, 2]]], "unacknowledged": [0.0, 0.0, [[0, 1]]]}', '01a2b893da6f71b4728d76cfe65de2f1', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('limit/metered', '{"starts": [[1700000100, 2, ""]], "running": []}', '01a2b893d46292cd824636d8cc42ee1a', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d32fd39b205bfcd3fde1af4e/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d3b1916f240154ae93251cdb', 1700086500, '01a2b893d32fd39b205bfcd3fde1af4e');
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/72da01e4392bff1c989b762d06271109/01a2b893d32adb8c63fd68b695bd3795', '{"run_at": 1700000100, "until": 1700086500, "key": null, "run": [1700000100, 0], "stored": false}', '01a2b893d38e966a3a28c26883f0536d', 1700003700, '01a2b893d32adb8c63fd68b695bd3795');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d32fd39b205bfcd3fde1af4e/progress', '[0.5, "h\u00e4lfte"]', '01a2b893d3e771f472438a96b6202d1d', 3276800100, '01a2b893d32fd39b205bfcd3fde1af4e');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d40a2d0461b667b039ed7348/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d41ad7180b697cbc5d94fda1', 1700086500, '01a2b893d40a2d0461b667b039ed7348');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d40a2d0461b667b039ed7348/outcome', '{"task":"metered","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":"recorded"}', '01a2b893d40a2d0461b667b039ed7348', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d43e03c7dc79e3838e42fc66/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d45ec7828d59100d8a2346dc', 1700086500, '01a2b893d43e03c7dc79e3838e42fc66');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d43e03c7dc79e3838e42fc66/outcome', '{"task":"metered","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":"recorded"}', '01a2b893d43e03c7dc79e3838e42fc66', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2b893d482221e904f9357a97e849c/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2b893d492cde6825130abc1045901', 1700086500, '01a2b893d482221e904f9357a97e849c');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2b893d482221e904f9357a97e849c/outcome', '{"task":"unacknowledged","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:27856:207f65a2"],"result":"recorded"}', '01a2b893d482221e904f9357a97e849c', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2b893c23b90d36216211368791211', '{"host": "host", "pid": 27856, "queues": [["capped", "host:27856:207f65a2", 20, 1, false], ["every minute", "host:27856:207f65a2", 20, 0, false], ["invoice", "host:27856:207f65a2", 20, 0, false], ["metered", "host:27856:207f65a2", 20, 0, false], ["nightly", "host:27856:207f65a2", 20, 0, false], ["other@example.org", "host:27856:207f65a2", 20, 0, false], ["paused", "host:27856:207f65a2", 20, 0, false], ["plain", "host:27856:207f65a2", 20, 3, false], ["rarely", "host:27856:207f65a2", 20, 0, false], ["unacknowledged", "host:27856:207f65a2", 20, 0, false]], "tasks": [], "loops": [{"id": "host:27856:207f65a2", "stopping": false, "queues": [], "named": [], "slots": {"capped": 20, "metered": 20}, "busy": null, "full": {}, "tasks": {"invoice": null, "every minute": null, "nightly": null, "rarely": null, "capped": null, "metered": null, "plain": null, "other@example.org": null, "paused": null, "unacknowledged": null}, "chosen": null, "excluded": [], "limits": {"capped": [null, 1], "metered": [[2, 3600], null]}}], "versions": ["07444b09a163e3f4", "4b9e83aeededfc06", "ed4f2828cb80dbaa"], "jobs": [["plain", 31, 1, 1700000100], ["plain", 34, 1, 1700000100], ["plain", 35, 1, 1700000100], ["capped", 38, 1, 1700000100]], "started_at": 1700000000, "seen_at": 1700000100}', '01a2b893da6fd3b381a7fa86a82825bf', 1700000145, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0003');
INSERT INTO alkstore.__alkstore_schedules VALUES ('due', '@every 1m', 'reports', '\x6e756c6c', 0, NULL, NULL, NULL, 1700000064);
INSERT INTO alkstore.__alkstore_schedules VALUES ('later', '@every 24h', 'reports', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', 2, 9, 600, '{"trace":"größe"}', 1700086404);
INSERT INTO alkstore.__alkstore_sequences VALUES ('lock', 5);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 4, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 44, true);
ALTER TABLE ONLY alkstore.__alkstore_consumers
    ADD CONSTRAINT __alkstore_consumers_pkey PRIMARY KEY (stream, consumer);
ALTER TABLE ONLY alkstore.__alkstore_dead_jobs
    ADD CONSTRAINT __alkstore_dead_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_events
    ADD CONSTRAINT __alkstore_events_pkey PRIMARY KEY ("offset");
ALTER TABLE ONLY alkstore.__alkstore_finished_jobs
    ADD CONSTRAINT __alkstore_finished_jobs_pkey PRIMARY KEY (ref);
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
CREATE INDEX __alkstore_dead_jobs_unreported ON alkstore.__alkstore_dead_jobs USING btree (queue, died_at) WHERE (reported IS NULL);
CREATE INDEX __alkstore_events_stream ON alkstore.__alkstore_events USING btree (stream, "offset");
CREATE INDEX __alkstore_finished_jobs_expiry ON alkstore.__alkstore_finished_jobs USING btree (keep_until);
CREATE INDEX __alkstore_finished_jobs_late ON alkstore.__alkstore_finished_jobs USING btree (enqueued_at, job_id) WHERE ((finished_at - (enqueued_at)::double precision) > (3600)::double precision);
CREATE INDEX __alkstore_finished_jobs_task ON alkstore.__alkstore_finished_jobs USING btree (task, enqueued_at, job_id);
CREATE INDEX __alkstore_finished_jobs_time ON alkstore.__alkstore_finished_jobs USING btree (enqueued_at, job_id);
CREATE INDEX __alkstore_jobs_delayed ON alkstore.__alkstore_jobs USING btree (queue, run_at, priority, expires_at) WHERE (state = 'delayed'::text);
CREATE INDEX __alkstore_jobs_expiry ON alkstore.__alkstore_jobs USING btree (queue, state, expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_jobs_processing ON alkstore.__alkstore_jobs USING btree (queue, claim_expires_at) WHERE (state = 'processing'::text);
CREATE INDEX __alkstore_jobs_ready ON alkstore.__alkstore_jobs USING btree (queue, priority DESC, run_at, id, expires_at) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_recent ON alkstore.__alkstore_jobs USING btree (made_ready, queue) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_ref ON alkstore.__alkstore_jobs USING btree (substr(headers, 18, 32)) WITH (fillfactor='45') WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_records_expiry ON alkstore.__alkstore_records USING btree (expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_records_pinned ON alkstore.__alkstore_records USING btree (owner) WHERE ((expires_at - '9223372036854775806'::bigint) = 0);
CREATE TRIGGER __alkstore_made_ready BEFORE UPDATE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((new.state = 'ready'::text)) EXECUTE FUNCTION alkstore.__alkstore_made_ready();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_dead_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
