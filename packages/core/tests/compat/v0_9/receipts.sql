SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA alkstore;
CREATE FUNCTION alkstore.__alkstore_enqueue() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    non_blank text =
        $$[^\t-\r\u001c- \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]$$;
    moment numeric = extract(epoch FROM clock_timestamp());
    due numeric = coalesce(extract(epoch FROM NEW.run_at), moment);
    stored_queue text = concat_ws('@', NEW.task, NEW.queue);
    payload text = coalesce(NEW.arguments, '{}');
    escaped_task text = NEW.task;
    arguments_type text;
    header_list text;
    has_reserved boolean;
    has_only_strings boolean = false;
    problem text;
BEGIN
    -- A restore without privileges lets any role attach this function to a table of its own.
    IF TG_TABLE_NAME <> '__alkstore_enqueue' OR current_user IS DISTINCT FROM
        (SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = TG_RELID)
    THEN
        RAISE insufficient_privilege USING MESSAGE =
            'alkstore: the view and the function __alkstore_enqueue must have the same owner';
    END IF;
    BEGIN
        arguments_type = json_typeof(CAST(payload AS json));
        SELECT string_agg(concat(',', to_json(key), ':', value), ''),
            bool_or(starts_with(key, 'alkstore-')), bool_and(jsonb_typeof(value) = 'string')
        INTO header_list, has_reserved, has_only_strings
        FROM jsonb_each(CAST(NEW.headers AS jsonb));
    EXCEPTION WHEN data_exception THEN
        NULL;  -- Reported below, because the server's message quotes the data and names no column.
    END;
    problem = CASE
        WHEN NEW.task IS NULL OR NEW.task !~ non_blank THEN 'task must be a name that is not empty'
        WHEN NEW.queue !~ non_blank OR strpos(NEW.queue, '@') > 0
            THEN 'queue must be NULL, or a name that is not empty and has no @'
        WHEN starts_with(NEW.task, '__alkstore_') OR starts_with(NEW.queue, '__alkstore_')
            THEN 'task and queue names that start with __alkstore_ are reserved'
        WHEN length(convert_to(stored_queue, 'UTF8')) > 255
            THEN 'the name task@queue is longer than 255 bytes'
        WHEN length(convert_to(payload, 'UTF8')) > 1048576
            THEN 'arguments are larger than 1 MiB; store the data elsewhere and pass its key'
        WHEN arguments_type IS DISTINCT FROM 'object'
            THEN 'arguments must be a JSON object of values by parameter name'
        WHEN NOT has_only_strings THEN 'headers must be a JSON object of strings without NUL'
        WHEN has_reserved THEN 'header names that start with alkstore- are reserved'
        WHEN length(convert_to(header_list, 'UTF8')) + 1 > 4000
            THEN 'headers are larger than 4000 bytes; put the data into the arguments'
        WHEN due NOT BETWEEN 0 AND 253402300799 THEN 'run_at must be in the years 1970 to 9999'
        WHEN NEW.ref IS NOT NULL THEN 'ref is generated; omit it and use RETURNING ref'
    END;
    IF problem IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'alkstore: ' || problem;
    END IF;
    NEW.ref = lpad(to_hex(CAST(floor(moment * 1000) AS bigint)), 12, '0')
        || left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 20);
    -- Use the priority that workers have published, so that many new jobs delay no urgent one.
    IF NEW.task ~ '[^A-Za-z0-9_.~-]' THEN
        SELECT string_agg(CASE WHEN chr(byte) ~ '[A-Za-z0-9_.~-]' THEN chr(byte)
            ELSE '%' || lpad(upper(to_hex(byte)), 2, '0') END, '' ORDER BY n) INTO escaped_task
        FROM convert_to(NEW.task, 'UTF8') AS bytes, generate_series(1, length(bytes)) AS n,
            get_byte(bytes, n - 1) AS byte;
    END IF;
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_jobs (queue, ',
        'payload, headers, state, priority, run_at, created_at, attempts, max_attempts, ',
        'visibility_timeout_s, backoff_base_s, dead_letter_retention_s) ',
        'VALUES ($1, $2, $3, $4, coalesce($5, (SELECT CAST(substring(value, $6) AS bigint) FROM ',
        quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records WHERE key = $7), 2147483647), ',
        '$8, $9, 0, 3, 60, 5, 2592000)')
    -- Searches expect no whitespace other than spaces between a name and its value.
    USING stored_queue, convert_to(translate(payload, E'\t\n\r', ''), 'UTF8'),
        concat('{"alkstore-ref":"', NEW.ref, '","alkstore-sent":"hooks',
            CASE WHEN NEW.priority IS NOT NULL THEN ',priority' END, '"', header_list, '}'),
        CASE WHEN due > moment THEN 'delayed' ELSE 'ready' END,
        NEW.priority, '"priority": *(-?[0-9]+)', 'options/' || escaped_task,
        CASE WHEN due > moment THEN ceil(due) ELSE floor(due) END,
        floor(moment);
    RETURN NEW;
END $_$;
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
CREATE VIEW alkstore.__alkstore_enqueue AS
 SELECT NULL::text AS task,
    NULL::text AS arguments,
    NULL::text AS queue,
    NULL::bigint AS priority,
    NULL::timestamp with time zone AS run_at,
    NULL::text AS headers,
    NULL::text AS ref
  WHERE false;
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
ALTER TABLE ONLY alkstore.__alkstore_enqueue ALTER COLUMN ref SET DEFAULT (
CASE current_setting('session_replication_role'::text)
    WHEN 'replica'::text THEN 'alkstore: cannot enqueue while session_replication_role is replica'::text
    ELSE NULL::text
END)::integer;
ALTER TABLE ONLY alkstore.__alkstore_events ALTER COLUMN "offset" SET DEFAULT nextval('alkstore.__alkstore_events_offset_seq'::regclass);
ALTER TABLE ONLY alkstore.__alkstore_jobs ALTER COLUMN id SET DEFAULT nextval('alkstore.__alkstore_jobs_id_seq'::regclass);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'book', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2e1726985289ae64f88a009798786"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1034, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'book', '\x7b22736f75726365223a226d657373616765227d', '{"alkstore-ref":"01a2e1726a65d68ac9d1275fc3d8e961"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1034, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'listen', '\x7b226c6162656c223a22646973636172646564227d', '{"alkstore-ref":"01a2e172685d91869a8995bc8aacbb59","alkstore-key":"1fcc4b37141c12bdbd26dde9b38274d3"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, 'no longer held: receive ''ключ/1 #1'': the message has the wrong type: value is the str ''text'', expected an int; correct the type, or discard the message on the status page or with `alkstore discard-message`', 1098, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/3823c74c61223457141d10edd27f5a22', '{"digests": ["5ba9a4f73a77fb47ba00c811456ade4c", "7391191f0c4bfd28405b9bfdf40e3b92"]}', '01a2e17267bd717366e418a5db38f57d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/dac8484828d6ed33da646c6011143650', '{"digests": ["228395265ca092b6091dedb5b975f68c", "265b9633a37e1713cd6abbffbcda5162"]}', '01a2e17268026eabcd32e38fa5742cbc', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2e17267ecaa55a27d258325c73eff', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e17267ec7bca37896afc9c93692f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/book', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["source"], "var_keyword": null}', '01a2e17267ec9ea7bae42b6a0a5c4abf', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/buy', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["note", "what"], "var_keyword": null}', '01a2e17267ec57f8297b2e8663f9431b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2e17267ec7b74285b2f7e08a59db5', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e17267ec5f904fc4524d12270b1d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e17267ec10816f5ef11d0b0d6f53', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/listen', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2e17267ec720fc3deb2f753c8c572', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e17267ec77706ecd1f1bee997cf3', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e17267ecefb73252e8394305e086', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2e17267ec7c18bbd11248b0e5ff26', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/listen/1fcc4b37141c12bdbd26dde9b38274d3', 'null', '01a2e172685d91869a8995bc8aacbb59', 1700006460, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/d6517bbd15311e314c65ecc402ee0840', '{"digests": ["c817f4e13d595ae1f52769b71dc3df56"], "ref": "01a2e172685d91869a8995bc8aacbb59", "reply": null}', '01a2e172685c6a78c292f696159839a7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2e17268ed35dd709d57968b3c4307', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f110f2ad6f031fdb9a98b1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f1f16d9db01c78e2c0f64a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/book', '{"task": "book", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f15b4b2260c3f3db359328', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2e17267dce38616e63114a9537397', '{"host": "host", "pid": 14053, "queues": [["alert", "host:14053:cd95b8ec", 50, 0, false], ["blocking flow", "host:14053:cd95b8ec", 50, 0, false], ["book", "host:14053:cd95b8ec", 50, 0, false], ["buy", "host:14053:cd95b8ec", 50, 0, false], ["flow", "host:14053:cd95b8ec", 50, 0, false], ["fragile", "host:14053:cd95b8ec", 50, 0, false], ["letter@mail", "host:14053:cd95b8ec", 1, 0, false], ["listen", "host:14053:cd95b8ec", 50, 0, false], ["parcel@mail", "host:14053:cd95b8ec", 1, 0, false], ["plain", "host:14053:cd95b8ec", 50, 0, false], ["tick", "host:14053:cd95b8ec", 50, 0, false]], "tasks": [], "loops": [{"id": "host:14053:cd95b8ec", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "buy": null, "listen": null, "book": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "61d9b7c4b754f873", "67204c62518c698c", "7537d9ac8b9b14a6", "83b0f4a306293d5a", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "process-01a2e17267934e0d955f7e9866c3ca3d"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400, "succeeded": 4, "failed": 0, "last_failure": null}', '01a2e172805edf702724d474da29a1b4', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/buy', '{"task": "buy", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f1ee056efd383e718c7b10', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f159ab37df63d7ff623873', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f1054a269a8d02718a272f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f1b4d665518877e3b92ae9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/listen', '{"task": "listen", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f130ded408e108f7e2c8ef', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f1f7a7476fd158a6690e6c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f11057036cde822ea5ef87', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e17268f1bcdf832e2437842d1121', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/1bf51b9a8a229c7f3b18d5cfafc2e026', '0', '01a2e1726a214f080d48e4a68b24c04f', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2e1726a65d68ac9d1275fc3d8e961/', '1700006400', '01a2e1726cbfe310330601a13e6cd2eb', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/b0bdae7d96fc666d54705baf87878778.value', '{"v": 2, "name": "message #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "value": {"guest":"Zoë","here":"2027-01-04T17:05:02.277625+01:00","there":"2027-01-04T21:35:02.277633+05:30"}, "zones": {"$.here 2027-01-04 17:05:02.277625": ["2027-01-04T17:05:02.277625+01:00", "Europe/Berlin", null], "$.there 2027-01-04 21:35:02.277633": ["2027-01-04T21:35:02.277633+05:30", null, "IST"]}}', '01a2e1726cc6943dff962a5bfa599e81', 3276806400, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172685d91869a8995bc8aacbb59/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[1, 6]', '01a2e1726963884d3026512c99fd7e61', 1700092800, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/1bf51b9a8a229c7f3b18d5cfafc2e026', '0', '01a2e172698524780e2135b02d92a63d', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e17267bd717366e418a5db38f57d/outcome', '{"task":"buy","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:14053:cd95b8ec"],"result":null}', '01a2e17267bd717366e418a5db38f57d', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e17268026eabcd32e38fa5742cbc/outcome', '{"task":"buy","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:14053:cd95b8ec"],"result":null}', '01a2e17268026eabcd32e38fa5742cbc', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2e1726bbf0e7566ca4fcda042b3a2', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2e1726bbf12277ea627cdad36da94', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/6f8860eb5103a16b917146f9cbf21aa0', '1700002860', '01a2e1726bbfe133980e431eee07b99a', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/92719fe0cf8cd51592af31ee8a5736d7', '1700002860', '01a2e1726bbfe36bfb87f1623597c360', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2e1726bbf37bf6079cda4f75fc622', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2e1726bbfd02191f1664a092b2507', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2e1726bbf260d6afa1ffe5c18d4fd', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2e1726bbffd13abface26defd535a', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e8197b20f8e71e429645f83cc6f07d9d', '1700002860', '01a2e1726bbf0d8e168bbfe31f9e2f21', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2e1726bbf9e9d6fa18febd6fd013f', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2e1726bbf6aaa9c190f1816823fe1', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2e172685d91869a8995bc8aacbb59/', '1700006400', '01a2e1726c3d7f7721d8d24996f26330', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1799078702.1469767, "dead": false, "value": {"guest":"Zoë"}}', '01a2e1726ab666989a5423fed2b3ca02', 1700006460, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-6f8860eb5103a16b917146f9cbf21aa0/process-01a2e17267934e0d955f7e9866c3ca3d@0/01a2e172685d91869a8995bc8aacbb59', 'null', '01a2e1726b8b8da7f485ed4dfe86926c', 1700006460, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/topic-ab530a13e45914982b79f9b7e3fba994', '[1, 16]', '01a2e1726c782b784a92662079b4f7f2', 1700092800, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec", "error": null}', '01a2e1726c3d53d9c99b0ba4d7663b04', 3276806400, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/listen/7afbb3347fb7252e533d58d99d72d910', 'null', '01a2e1726c866aab33b0519a1d9fbef2', 1700006460, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/92719fe0cf8cd51592af31ee8a5736d7/83b0f4a306293d5a/01a2e1726985289ae64f88a009798786', 'null', '01a2e1726cf15214c5776a066c4ce637', 1700006460, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "had_value": true, "fits": true}', '01a2e1726ccf81c1d4954086c6eeab50', 3276806400, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('code/92719fe0cf8cd51592af31ee8a5736d7/83b0f4a306293d5a/01a2e1726a65d68ac9d1275fc3d8e961', 'null', '01a2e1726d464ba98fc5e0f0b460904f', 1700006460, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('code/6f8860eb5103a16b917146f9cbf21aa0/61d9b7c4b754f873/01a2e172685d91869a8995bc8aacbb59', 'null', '01a2e1727d9e4daf4abe45b42a040e48', 1700006460, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172685d91869a8995bc8aacbb59/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec", "error": null}', '01a2e1726b9297fea560d9c5841ddffb', 3276806400, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/d041924c15885af6d06530a425c6dbff.completed', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "of": "01a2e1726ab666989a5423fed2b3ca02", "value": {"guest":"Zoë","here":"2027-01-04T17:05:02.279001+01:00","there":"2027-01-04T21:35:02.279002+05:30"}, "zones": {"$.here 2027-01-04 17:05:02.279001": ["2027-01-04T17:05:02.279001+01:00", "Europe/Berlin", null], "$.there 2027-01-04 21:35:02.279002": ["2027-01-04T21:35:02.279002+05:30", null, "IST"]}}', '01a2e1726cc70dc9f8022f11657bec21', 3276806400, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/c52028f34e378d1e07b4d5b8d10e4860.value', '{"v": 2, "name": "describe", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "call": "0373361eb005e6de", "outline": "2fc43be64a0d6a40 586c917fdb? f3b4070c47?", "value": ["2027-01-04T17:05:02.279001+01:00 Europe/Berlin","2027-01-04T21:35:02.279002+05:30 IST"]}', '01a2e1726cec95fb970b2b9c49502468', 3276806400, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/361e48d0308f20e32dba5fb56328baf1.waited', '{"v": 2, "name": "end", "kind": "wait_for", "n": 3, "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec"}', '01a2e1726cf0c7f1f6c682559357a00b', 3276806400, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2e1726c866aab33b0519a1d9fbef2/', '1700006400', '01a2e1726d312d062d4a50b520b704dc', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2e1726d1bf16852b72f3e6f89f9ab/', '1700006400', '01a2e1726d7b7333bed917bce1c03cd8', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726d1bf16852b72f3e6f89f9ab/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "value": ["01a2e1726d1ba3ea3bfb03ae302a9be4","read"]}', '01a2e1726d80d0e5c0be25136abe066b', 3276806400, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726d1bf16852b72f3e6f89f9ab/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec", "error": null}', '01a2e1726d9193de9b8a5393ce9e4f6a', 3276806400, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/dd1aab0d352d28b6ae0b6935baba5277', '{"digests": ["b230f91676b5c3c3554551880e60e568", "deb7f7b4839f11fad2c6b568186a71ef"], "ref": "01a2e1726d1bf16852b72f3e6f89f9ab", "reply": "01a2e1727133e82427c2d015d27ab5fe"}', '01a2e1727133b6d741217aa2335bfac1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/6f8860eb5103a16b917146f9cbf21aa0/61d9b7c4b754f873/01a2e1726d1bf16852b72f3e6f89f9ab', 'null', '01a2e17271a083d1a650ddb6addcd9a5', 1700006460, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726d1bf16852b72f3e6f89f9ab/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "end"]], "signals": ["end"], "children": {}, "version": "61d9b7c4b754f873"}', '01a2e17271a050224409fc1a6a8294b5', 3276806400, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726d1bf16852b72f3e6f89f9ab/361e48d0308f20e32dba5fb56328baf1.waited', '{"v": 2, "name": "end", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "had_value": true, "fits": true}', '01a2e172757a759cc34552fbc4f189f1', 3276806400, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172685d91869a8995bc8aacbb59/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "61d9b7c4b754f873", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2e1727d9e3a14aa57db412a77cbce', 3276806400, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec", "error": null}', '01a2e1726c1452cb75d7341cdf1e09bd', 3276806400, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726985289ae64f88a009798786/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "end"]], "signals": ["end"], "children": {}, "version": "83b0f4a306293d5a"}', '01a2e1726cf1228c4a9a0bc247dc276a', 3276806400, '01a2e1726985289ae64f88a009798786');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/b0bdae7d96fc666d54705baf87878778.waited', '{"v": 2, "name": "message #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "had_value": true, "fits": false}', '01a2e1726d06529146efd13bc62a8064', 3276806400, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "end"]], "signals": ["end"], "children": {}, "version": "83b0f4a306293d5a"}', '01a2e1726d46914c7a9e2adb06c7e9b3', 3276806400, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/f2c4dcb7b6c81f2d75167babe8a75b30', '{"digests": ["a39459813d913b20948d11e6e10c34d6"], "ref": "01a2e1726c866aab33b0519a1d9fbef2", "reply": null}', '01a2e1726c86df5ba0d0e20aab63f2f2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726d1bf16852b72f3e6f89f9ab/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 88]', '01a2e172717008eb9c6336fa5da22653', 1700092800, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/listen/c66790da5943c4466dd80634deb63f4e', 'null', '01a2e1726d1bf16852b72f3e6f89f9ab', 1700006460, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/7ddef01e35f6f22bfaf7af1f0b12b7c5', '{"digests": ["11252672287cfdf0046431cd34937986", "48aa11a4d99cf2236e3043df24ee8bf2"], "ref": "01a2e1726d1bf16852b72f3e6f89f9ab", "reply": "01a2e1726d1ba3ea3bfb03ae302a9be4"}', '01a2e1726d1b78ce0d5d9ae28f50a9b3', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/c52028f34e378d1e07b4d5b8d10e4860.value', '{"v": 2, "name": "describe", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "call": "7827c35434a07300", "outline": "2fc43be64a0d6a40 586c952336? f3b40946e6?", "value": ["2027-01-04T17:05:02.277625+01:00 Europe/Berlin","2027-01-04T21:35:02.277633+05:30 IST"]}', '01a2e1726d10987e37eab69ab623a489', 3276806400, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726a65d68ac9d1275fc3d8e961/361e48d0308f20e32dba5fb56328baf1.waited', '{"v": 2, "name": "end", "kind": "wait_for", "n": 3, "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec"}', '01a2e1726d467d8ecb42030fb45e3ed7', 3276806400, '01a2e1726a65d68ac9d1275fc3d8e961');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726c866aab33b0519a1d9fbef2/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec", "error": null}', '01a2e1726d58f0f6c94bae7ad1a81f35', 3276806400, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2e1727040957fe300d431ab1f63ea', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2e17270586eac4fc6b00411d09b20', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('idempotency/37123d39724b6b56740326baf2b0432e', '{"digests": ["51ce382f40ed9daf8caab99c85d93480"], "ref": "01a2e1726c866aab33b0519a1d9fbef2", "reply": null}', '01a2e172710c56123e00b89d68951ffc', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726c866aab33b0519a1d9fbef2/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 14]', '01a2e17271311619ac77a8d2ab105bde', 1700092800, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/6f8860eb5103a16b917146f9cbf21aa0/61d9b7c4b754f873/01a2e1726c866aab33b0519a1d9fbef2', 'null', '01a2e172715c35a8f89ee0e6a16c148b', 1700006460, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726c866aab33b0519a1d9fbef2/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "end"]], "signals": ["end"], "children": {}, "version": "61d9b7c4b754f873"}', '01a2e172715c9542d84ed16c5f4eed05', 3276806400, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726c866aab33b0519a1d9fbef2/361e48d0308f20e32dba5fb56328baf1.waited', '{"v": 2, "name": "end", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "had_value": true, "fits": true}', '01a2e1727541c38dfc7a231b0e821b6b', 3276806400, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2e17267dce38616e63114a9537397', '{"buy": [0.0, 0.0, [[0, 2]]], "listen": [0.0, 0.0, [[0, 2]]]}', '01a2e172787fda649b1c935315c575ae', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2e17267dce38616e63114a9537397', '{"buy": [2, 0, 0, 2, 0, 0, null], "listen": [2, 0, 0, 8, 0, 0, null], "book": [0, 0, 0, 4, 0, 0, null]}', '01a2e172805effe55a2534f018a51982', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726c866aab33b0519a1d9fbef2/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14053:cd95b8ec", "value": "read"}', '01a2e1726d33ec657732d5fa4111d33a', 3276806400, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726d1bf16852b72f3e6f89f9ab/361e48d0308f20e32dba5fb56328baf1.signal', '{"name": "end", "kind": "wait_for", "at": 1700006400, "wall": 1799078704.478658, "dead": false, "value": null}', '01a2e17275509478de63a81ae88de7e8', 1700006460, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e1726d1bf16852b72f3e6f89f9ab/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-43-01a2e1727133b6d741217aa2335bfac1', '{"state": "unread", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1799078703.4781995, "dead": false, "value": ["01a2e1727133e82427c2d015d27ab5fe","unread"]}', '01a2e1727133b6d741217aa2335bfac1', 1702598400, '01a2e1726d1bf16852b72f3e6f89f9ab');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/receipts/01a2e1727133b6d741217aa2335bfac1', 'null', '01a2e1727133b6d741217aa2335bfac1', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2e1727a8ed9aa554dff293beaa5f1', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e172685d91869a8995bc8aacbb59/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000000-0-01a2e172685c6a78c292f696159839a7', '{"state": "discarded", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1799078701.4299233, "dead": false, "value": "text"}', '01a2e172685c6a78c292f696159839a7', 1702598400, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/receipts/01a2e172685c6a78c292f696159839a7', 'null', '01a2e172685c6a78c292f696159839a7', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172685d91869a8995bc8aacbb59/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:14053:cd95b8ec"}', '01a2e1727d9ef20cd29b69235a138633', 3276806400, '01a2e172685d91869a8995bc8aacbb59');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e1726c866aab33b0519a1d9fbef2/361e48d0308f20e32dba5fb56328baf1.signal', '{"name": "end", "kind": "wait_for", "at": 1700006400, "wall": 1799078704.4257755, "dead": false, "value": null}', '01a2e1727524dadcdea3f2575f055112', 1700006460, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e1726c866aab33b0519a1d9fbef2/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-6-01a2e172710c56123e00b89d68951ffc', '{"state": "unread", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1799078703.4094508, "dead": false, "value": "unread"}', '01a2e172710c56123e00b89d68951ffc', 1702598400, '01a2e1726c866aab33b0519a1d9fbef2');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/receipts/01a2e172710c56123e00b89d68951ffc', 'null', '01a2e172710c56123e00b89d68951ffc', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e1726d1bf16852b72f3e6f89f9ab/outcome', '{"task":"listen","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:14053:cd95b8ec"],"result":null}', '01a2e1726d1bf16852b72f3e6f89f9ab', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e1726c866aab33b0519a1d9fbef2/outcome', '{"task":"listen","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:14053:cd95b8ec"],"result":null}', '01a2e1726c866aab33b0519a1d9fbef2', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 7, true);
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
CREATE TRIGGER __alkstore_enqueue INSTEAD OF INSERT ON alkstore.__alkstore_enqueue FOR EACH ROW EXECUTE FUNCTION alkstore.__alkstore_enqueue();
CREATE TRIGGER __alkstore_made_ready BEFORE UPDATE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((new.state = 'ready'::text)) EXECUTE FUNCTION alkstore.__alkstore_made_ready();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_dead_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
REVOKE ALL ON FUNCTION alkstore.__alkstore_enqueue() FROM PUBLIC;
GRANT SELECT ON TABLE alkstore.__alkstore_enqueue TO PUBLIC;
