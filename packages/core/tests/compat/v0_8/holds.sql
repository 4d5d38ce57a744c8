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
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'parent', '\x7b226368616e6765223a2272656e616d6564227d', '{"alkstore-ref":"01a2d71e5670a2bc5e0161a6ae46bd91"}', 'delayed', 0, 4853606390, 1700006390, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2937, 'children', 1700006390, 4853606390, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'changing', '\x7b226368616e6765223a22726169736573227d', '{"alkstore-ref":"01a2d71e544f926fe86423c1be9b6111"}', 'delayed', 0, 4853606390, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: code that an earlier run had passed now raises Fail: déclined', 3002, 'held', 1700006390, 4853606390, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'changing', '\x7b226368616e6765223a2272656e616d6564227d', '{"alkstore-ref":"01a2d71e524bdfbc11776c3148f801ab"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'changing', '\x7b226368616e6765223a2272657475726e6564227d', '{"alkstore-ref":"01a2d71e529abdc40678a49eb80c319b"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: the workflow returned before the saved ''first''; if a deploy or a rollback has removed that, call job.changed(''first'', ''signal'') at the top of the workflow, and otherwise read what the path depends on in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'changing', '\x7b226368616e6765223a226b696e64227d', '{"alkstore-ref":"01a2d71e52db134b7c4e4d74684c4f2a"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sleep ''first'': it was a step in an earlier run; if a deploy has changed this on purpose, call job.changed(''first'') at the top of the workflow, and otherwise read what it depends on in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'changing', '\x7b226368616e6765223a2276616c7565227d', '{"alkstore-ref":"01a2d71e53dd12712d0414727de36824"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''first'': cannot decode its saved value: value is the str ''first:old'', expected an int', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'changing', '\x7b226368616e6765223a22656e717565756573227d', '{"alkstore-ref":"01a2d71e54ed07c6dff2961187761488"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:72: sample_holds.py:93: every replay would enqueue this again; use job.call or job.step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'changing', '\x7b226368616e6765223a22736c65657073227d', '{"alkstore-ref":"01a2d71e55a75c01b4f9e3f3cf81597b"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:72: sample_holds.py:95: this awaits something other than a checkpoint; move it into job.step, or use job.sleep', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'changing', '\x7b226368616e6765223a22617267756d656e7473227d', '{"alkstore-ref":"01a2d71e563824a52adcc46d83284599"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''parallel/0/step'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''parallel/0/step'') at the top of the workflow', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'changing', '\x7b226368616e6765223a2272616365227d', '{"alkstore-ref":"01a2d71e564371de3016903c1714ee70"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: race ''race'': its winner ''a'' is no longer one of its branches; keep that branch until the job has ended', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'changing', '\x7b226368616e6765223a22696e736572746564227d', '{"alkstore-ref":"01a2d71e52060f8bdc4616d405efb07d","alkstore-group":"ключ/1","alkstore-key":"fb953e5a3df9c54d7930b2ccd59fabbe"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''inserted'': this run has not reached the saved ''first''; if a deploy has renamed or moved that, undo it, or it runs again; if a deploy or a rollback has removed it, call job.changed(''first'') at the top of the workflow; if it has inserted ''inserted'', call job.changed(''inserted''); otherwise read what the path depends on in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'changing', '\x7b226368616e6765223a226c6f6f70227d', '{"alkstore-ref":"01a2d71e55c04cfe3acd39a9f37ab358"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''1'': it has the arguments that ''0'' had in an earlier run; if a deploy has changed this on purpose, call job.changed(''1'') at the top of the workflow, and otherwise read what it depends on in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'changing', '\x7b226368616e6765223a226d6170227d', '{"alkstore-ref":"01a2d71e55fcb472a28d5decf440754d"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: map ''map'': its items differ from those of an earlier run, to which its results belong; if a deploy has changed this on purpose, call job.changed(''map'') at the top of the workflow, and otherwise read what it depends on in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'changing', '\x7b226368616e6765223a22736574227d', '{"alkstore-ref":"01a2d71e561ca191f1d9990f91c16d54"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:73: sample_holds.py:111: map ''map'' needs the same list in every run; sort a set, and read a query in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'changing', '\x7b226368616e6765223a22706172616c6c656c227d', '{"alkstore-ref":"01a2d71e562919a804657c08c13d21cb"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: parallel ''parallel'': it had 2 functions in an earlier run, and now has 1, of which the older ones must keep their positions; if a deploy has changed this on purpose, call job.changed(''parallel'') at the top of the workflow, and otherwise read what it depends on in a step', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, 'changing', '\x7b226368616e6765223a22617761697473227d', '{"alkstore-ref":"01a2d71e565af8063c245d996f6e7c61"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:72: sample_holds.py:97: this awaits something other than a checkpoint; move it into job.step; it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, 'changing', '\x7b226368616e6765223a226272616e6368227d', '{"alkstore-ref":"01a2d71e5668e8fed608a5e61b247428"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:123: branch ''parallel/0'' returned without a checkpoint; if it had nothing to do, call job.skip() there; otherwise, every replay runs a branch again, so keep its work in steps, as in job.map(name, lambda item: job.step("do", function, item), items); it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (20, 'changing', '\x7b226368616e6765223a2272656e616d6564227d', '{"alkstore-ref":"01a2d71e57154bc35dad46c4aa000000","alkstore-parent":"01a2d71e5670a2bc5e0161a6ae46bd91"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, 'changing', '\x7b226368616e6765223a22676174686572227d', '{"alkstore-ref":"01a2d71e564c24e60e64ae2be73c17dd"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: gather ''gather'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''gather'') at the top of the workflow', 3019, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, 'plain', '\x7b226c6162656c223a22626568696e64222c22706c616e223a2273746570227d', '{"alkstore-ref":"01a2d71e5675d32c317a2c7fa667279a","alkstore-group":"ключ/1"}', 'delayed', 0, 64772006390, 1700006390, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2940, 'group', 1700006390, 64772006390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/changing/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2d71e52060f8bdc4616d405efb07d', 1700006450, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5307cbacaa7362d9151df6e6', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5307fde342d095a103ba4322', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d71e6e084b24246a9d8b0dbab768', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71e6e08f283dc3186c282926e6d', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/changing', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["change"], "var_keyword": null}', '01a2d71e6e08ec61fe506ed359f1dfdd', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d71e6e086124bfda1b8741646557', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71e6e08048c11b6bcde970b757c', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71e6e08b2a4096594c420892d5a', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71e6e089e3bf8a3f0035cca5de1', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parent', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["change"], "var_keyword": null}', '01a2d71e6e0841e431511b80b2a08832', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71e6e08ed8cfe312e64ac6cc4c4', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d71e6e08a55712685bfa8d1f9327', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52db134b7c4e4d74684c4f2a/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "38ba5ef0d3257dd6", "value": "first:old"}', '01a2d71e54abd75a582b3e02a4e3e0a4', 3276806390, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d71e520a90556b0ff491e38a3fa7', '{"host": "host", "pid": 7738, "queues": [["alert", "host:7738:0a235d73", 50, 0, false], ["alert", "host:7738:957d5433", 50, 0, false], ["blocking flow", "host:7738:0a235d73", 50, 0, false], ["blocking flow", "host:7738:957d5433", 50, 0, false], ["changing", "host:7738:0a235d73", 50, 0, false], ["flow", "host:7738:0a235d73", 50, 0, false], ["flow", "host:7738:957d5433", 50, 0, false], ["fragile", "host:7738:0a235d73", 50, 0, false], ["fragile", "host:7738:957d5433", 50, 0, false], ["letter@mail", "host:7738:0a235d73", 1, 0, false], ["letter@mail", "host:7738:957d5433", 1, 0, false], ["parcel@mail", "host:7738:0a235d73", 1, 0, false], ["parcel@mail", "host:7738:957d5433", 1, 0, false], ["parent", "host:7738:0a235d73", 50, 0, false], ["plain", "host:7738:0a235d73", 50, 0, false], ["plain", "host:7738:957d5433", 50, 0, false], ["tick", "host:7738:0a235d73", 50, 0, false], ["tick", "host:7738:957d5433", 50, 0, false]], "tasks": [], "loops": [{"id": "host:7738:957d5433", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}, {"id": "host:7738:0a235d73", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "changing": null, "parent": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "594d43ed899a92dd", "67204c62518c698c", "b6d9f70681a67a78", "c5572a6998d65559", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "process-01a2d71e5206af58b7b5684776e714ef"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006390, "seen_at": 1700006392}', '01a2d71e72299b142cd2461158814a74', 1700006437, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/c6759bd1a004799811e371056a95b41f', '0', '01a2d71e81bd4c8b68455c5d7cdf3b68', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/changing', '{"task": "changing", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e53278bb87167885095039825', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parent', '{"task": "parent", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5327b32b4655d02d79a408c0', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e53077d21f53058568ef157a1', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5307321e79aa9bf000f26a3f', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5307a727a9ded1db26c55838', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e530730ee86ec66f859a4021f', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5307ddd83c4fc60b6a7a7d87', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d71e5307604e1b69f40cdb12219a', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d71e532872e91d1337fea8bf4d0e', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/ce441df3d3b7c0cbf7aaccf7483666a0', '0', '01a2d71e53f072fc87f128e9f05105f2', 1700006450, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/c6759bd1a004799811e371056a95b41f', '0', '01a2d71e543f952a8f6e1c6d6d6d64c6', 1700006450, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e529abdc40678a49eb80c319b/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "02b81e883b038766", "value": "first:old"}', '01a2d71e54af38374f19be50115a722e', 3276806390, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e524bdfbc11776c3148f801ab/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "09303b0314e0c2a0", "value": "first:old"}', '01a2d71e54a04f8c8591c0dbc6e91d56', 3276806390, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e53dd12712d0414727de36824/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "66b5b148b2b7e7f7", "value": "first:old"}', '01a2d71e5528cf5bae99d9eb83bcbc97', 3276806390, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/group/fb953e5a3df9c54d7930b2ccd59fabbe', '{"01a2d71e52060f8bdc4616d405efb07d": [1, 1]}', '01a2d71e5543294d745da99e6b6990dd', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/ce441df3d3b7c0cbf7aaccf7483666a0', '0', '01a2d71e81bc0eb804aca1c6593a7440', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002850', '01a2d71e6e54748f62bb6e4612f15bdc', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002850', '01a2d71e6e53e9ab54c5eae0e7b8da4c', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002850', '01a2d71e6e54b4a6f7968f2f32b7492e', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002850', '01a2d71e6e541456234d2b11fabef7ab', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/da729f24e46e8b2863de65c2a5789e07', '1700002850', '01a2d71e6e53b1b36f181249c894c9cb', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002850', '01a2d71e6e532a64f771b664a83b475d', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e47125968b3b71049fbc4802d1e40a71', '1700002850', '01a2d71e6e5486760ab8c446599e5518', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002850', '01a2d71e6e5333a821af6559dfdc2822', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e544f926fe86423c1be9b6111/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "9aae86b94ec4646d", "value": "first:old"}', '01a2d71e55807962e99875af326efb8e', 3276806390, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e524bdfbc11776c3148f801ab', 'null', '01a2d71e54ff6484103ccb2010fed72a', 1700006450, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002850', '01a2d71e6e53b76a36ff8fe9a4f6c8f1', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002850', '01a2d71e6e54feb00ea79396f20d6d77', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e529abdc40678a49eb80c319b', 'null', '01a2d71e54f39f9d8b7eff50f6a12760', 1700006450, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e52db134b7c4e4d74684c4f2a', 'null', '01a2d71e5514ed654d3c6a6395e1b18b', 1700006450, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e524bdfbc11776c3148f801ab/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e54ff7cd36d2445f86e813980', 3276806390, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e524bdfbc11776c3148f801ab/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e54f690bd69b30d38356977e4', 3276806390, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e529abdc40678a49eb80c319b/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e54f3ceb3e14e5ebeb021caac', 3276806390, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e529abdc40678a49eb80c319b/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e54eee23afe29dc6b7e91dae7', 3276806390, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52db134b7c4e4d74684c4f2a/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e55143407021e619cc670a619', 3276806390, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52db134b7c4e4d74684c4f2a/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e55130f103db3428b1c109520', 3276806390, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e53dd12712d0414727de36824', 'null', '01a2d71e55a66fef5ab0ac3401222e84', 1700006450, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e53dd12712d0414727de36824/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e55a6d83d9830c69c013f99b0', 3276806390, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e53dd12712d0414727de36824/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e55a5a8c0ec64bc7f718b7730', 3276806390, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e544f926fe86423c1be9b6111/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e55d46e05e43d168d7a8d4789', 3276806390, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e544f926fe86423c1be9b6111/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e55d33e75a880f48446bc1d88', 3276806390, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e55c04cfe3acd39a9f37ab358', 'null', '01a2d71e56696568e17f0e5a4954a4e8', 1700006450, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e544f926fe86423c1be9b6111/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006390, "until": 4853606390, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "code that an earlier run had passed now raises Fail: d\u00e9clined", "ends_with_deploy": true}}', '01a2d71e6e6e5e964ee4f3e9a3acea0a', 3276806390, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e524bdfbc11776c3148f801ab/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow", "ends_with_deploy": true}}', '01a2d71e829051837275b7d060d109d4', 3276806400, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e529abdc40678a49eb80c319b/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "the workflow returned before the saved ''first''; if a deploy or a rollback has removed that, call job.changed(''first'', ''signal'') at the top of the workflow, and otherwise read what the path depends on in a step", "ends_with_deploy": true}}', '01a2d71e8291a9a7ad8ddea3be74ed4f', 3276806400, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52db134b7c4e4d74684c4f2a/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "sleep ''first'': it was a step in an earlier run; if a deploy has changed this on purpose, call job.changed(''first'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2d71e8293b27a45e87e059c4827eb', 3276806400, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55a75c01b4f9e3f3cf81597b/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "47952e6aa944dc48", "value": "first:old"}', '01a2d71e560449bbdb1b0ba12708e32a', 3276806390, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/8761f47dd00b8d7d6ca81c9b3a38b305.value', '{"v": 2, "name": "map/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "map/1", "call": "4355fe01fdf81fff", "value": "b:old"}', '01a2d71e5659cf6a3687c2e092dcbef4', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/turn-2', '["01a2d71e5659cf6a3687c2e092dcbef4", "step/01a2d71e55fcb472a28d5decf440754d/8761f47dd00b8d7d6ca81c9b3a38b305.", "map/1", "map/1/step", [1700006390, 1700006390, 1798905419.353662]]', '01a2d71e5659f1b6b81b75428ffb3f5b', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "value": null, "raised": []}', '01a2d71e568523455cd7b8dcd1e0c476', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "7fd586ebe71caee1", "value": "first:old"}', '01a2d71e5712a2f03fee08370a36deed', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5668e8fed608a5e61b247428/83a00300ad6a2502c3fd8f04f50b47f5.items', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "version": "620ae0107f5ba682", "count": 1, "types": ["list", ["list", null, null]], "value": [["",""]]}', '01a2d71e571fc4dd2521265c92d0c12e', 3276806390, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e565af8063c245d996f6e7c61', 'null', '01a2d71e57248a83ceaae61ec5ff3ba2', 1700006450, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e565af8063c245d996f6e7c61/attempt-16-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5724f463169b17ad873358cd', 3276806390, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e565af8063c245d996f6e7c61/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e57249ed2d74cdd77d3c0551c', 3276806390, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e47125968b3b71049fbc4802d1e40a71/594d43ed899a92dd/01a2d71e5670a2bc5e0161a6ae46bd91', 'null', '01a2d71e57815f8604bba3427540c0cf', 1700006450, '01a2d71e5670a2bc5e0161a6ae46bd91');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5670a2bc5e0161a6ae46bd91/attempt-18-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5781229b1372e3ede3a31a8b', 3276806390, '01a2d71e5670a2bc5e0161a6ae46bd91');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5670a2bc5e0161a6ae46bd91/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006390, "until": 4853606390, "for": [["call", "call"]], "signals": [], "children": {"01a2d71e57154bc35dad46c4aa": 1}, "version": "594d43ed899a92dd"}', '01a2d71e578178080fa8d43270576294', 3276806390, '01a2d71e5670a2bc5e0161a6ae46bd91');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e565af8063c245d996f6e7c61/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": null, "held": {"reason": "sample_holds.py:57: sample_holds.py:72: sample_holds.py:97: this awaits something other than a checkpoint; move it into job.step; it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now", "ends_with_deploy": false}}', '01a2d71e82baba3bcccf14e78f7b6e67', 3276806400, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52060f8bdc4616d405efb07d/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "b48b3c81aa79f57b", "value": "first:old"}', '01a2d71e5615905defc40dbf9259f774', 3276806390, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e54ed07c6dff2961187761488/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "50fcd9cd8902de6a", "value": "first:old"}', '01a2d71e560b437e755e1f14ec932fa5', 3276806390, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "053436a2e28b47d5", "value": "first:old"}', '01a2d71e564d7ea507ef65fe21e8be7f', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/57830aa8c20f22a7024c0c78b0576425.value', '{"v": 2, "name": "map/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "map/0", "call": "c571ab8028556c13", "value": "a:old"}', '01a2d71e5658cf71a3fcc0c7d4ddbd2b', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/turn-1', '["01a2d71e5658cf71a3fcc0c7d4ddbd2b", "step/01a2d71e55fcb472a28d5decf440754d/57830aa8c20f22a7024c0c78b0576425.", "map/0", "map/0/step", [1700006390, 1700006390, 1798905419.3529575]]', '01a2d71e5659033fdbb4c6e10deba3a0', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/5c6d243c944ed7c2e7f3f319d5bcbd60.value', '{"v": 2, "name": "parallel/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "parallel/1", "call": "2a70fe59d1ad0d7c", "value": "b:old"}', '01a2d71e56655430837c512941728b4a', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/turn-2', '["01a2d71e56655430837c512941728b4a", "step/01a2d71e562919a804657c08c13d21cb/5c6d243c944ed7c2e7f3f319d5bcbd60.", "parallel/1", "parallel/1/step", [1700006390, 1700006390, 1798905419.365942]]', '01a2d71e5665fec788ec153ecb38ec90', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e52060f8bdc4616d405efb07d', 'null', '01a2d71e562fc441b7419ea6b9d64d1f', 1700006450, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e54ed07c6dff2961187761488', 'null', '01a2d71e56298bfbb0c42aca9f154279', 1700006450, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e55a75c01b4f9e3f3cf81597b', 'null', '01a2d71e56288fbd96a2655148f65667', 1700006450, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52060f8bdc4616d405efb07d/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e562ff0f573e0da550947289d', 3276806390, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52060f8bdc4616d405efb07d/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e562e80cae63c9e390380d1f7', 3276806390, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e54ed07c6dff2961187761488/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5629ce5f1bb4da5abe4a21a0', 3276806390, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e54ed07c6dff2961187761488/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e562880136163597ddfb74e85', 3276806390, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55a75c01b4f9e3f3cf81597b/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5628dcbe29a78db8fd5bc418', 3276806390, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55a75c01b4f9e3f3cf81597b/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e56272a780f82812f42474309', 3276806390, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e54ed07c6dff2961187761488/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "sample_holds.py:57: sample_holds.py:72: sample_holds.py:93: every replay would enqueue this again; use job.call or job.step", "ends_with_deploy": true}}', '01a2d71e82a29af60dd86d44c3756ba9', 3276806400, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55a75c01b4f9e3f3cf81597b/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "sample_holds.py:57: sample_holds.py:72: sample_holds.py:95: this awaits something other than a checkpoint; move it into job.step, or use job.sleep", "ends_with_deploy": true}}', '01a2d71e82a628fa4459de8f137e23f5', 3276806400, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e52060f8bdc4616d405efb07d/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "step ''inserted'': this run has not reached the saved ''first''; if a deploy has renamed or moved that, undo it, or it runs again; if a deploy or a rollback has removed it, call job.changed(''first'') at the top of the workflow; if it has inserted ''inserted'', call job.changed(''inserted''); otherwise read what the path depends on in a step", "ends_with_deploy": true}}', '01a2d71e82c0d76ddc714f419da74ef6', 3276806400, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "466d2f3e564e1f6f", "value": "first:old"}', '01a2d71e564211eeeea9d5ea16ca734b', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "version": "620ae0107f5ba682", "count": 2, "types": ["list", null, null], "value": ["a","b"]}', '01a2d71e564a2401df159240ab6b3a5a', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/83a00300ad6a2502c3fd8f04f50b47f5.items', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "version": "620ae0107f5ba682", "count": 2, "types": ["list", ["list", null, null], ["list", null, null]], "value": [["",""],["",""]]}', '01a2d71e565a01f8286b842311f4f496', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/d5c0de770b1c5c8e6cc6525f6cb30899.value', '{"v": 2, "name": "parallel/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "parallel/0", "call": "0976c89156564b0c", "value": "a:old"}', '01a2d71e5665bb44dbf67c766fffca50', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/turn-1', '["01a2d71e5665bb44dbf67c766fffca50", "step/01a2d71e562919a804657c08c13d21cb/d5c0de770b1c5c8e6cc6525f6cb30899.", "parallel/0", "parallel/0/step", [1700006390, 1700006390, 1798905419.3652833]]', '01a2d71e5665230a501d4d9aa3366bd4', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('line/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000019', 'null', '01a2d71e5675d32c317a2c7fa667279a', NULL, '01a2d71e5675d32c317a2c7fa667279a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5668e8fed608a5e61b247428/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "4c1ed3c1810d4706", "value": "first:old"}', '01a2d71e5711cad24db845cdae609a04', 3276806390, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/129ce50dd90bf244858763d3f10932a9.items', '{"v": 2, "name": "race", "kind": "race", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "version": "620ae0107f5ba682", "count": 1, "types": ["list", null], "value": ["a"]}', '01a2d71e572339b982463bbd2ef25913', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/d5c0de770b1c5c8e6cc6525f6cb30899.value', '{"v": 2, "name": "parallel/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "parallel/0", "call": "d0201123237f9aa4", "value": "a:old"}', '01a2d71e572ceeec10bd04b0f8fd5378', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/turn-1', '["01a2d71e572ceeec10bd04b0f8fd5378", "step/01a2d71e563824a52adcc46d83284599/d5c0de770b1c5c8e6cc6525f6cb30899.", "parallel/0", "parallel/0/step", [1700006390, 1700006390, 1798905419.5650012]]', '01a2d71e572d2c4f1c3688bddc98962c', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/9cec8ed54c34d40530e21024bec1fd43.begun', '{"v": 2, "name": "race/a/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "race/a", "call": "569a20ac1727472b", "attempt": "9cec8ed54c34d40530e21024bec1fd43"}', '01a2d71e573ecc0b298be6706fcd89de', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564c24e60e64ae2be73c17dd/attempt-15-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5789509fd9e7aa4cdbf8aaa1', 3276806390, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e57154bc35dad46c4aa000000', 'null', '01a2d71e57b7cb89c2a04d851293bcef', 1700006450, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e57154bc35dad46c4aa000000/attempt-20-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e57b787e0b37a947be3826b90', 3276806390, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e57154bc35dad46c4aa000000/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e57b7eebf0d13734e0fb3aa3d', 3276806390, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e564c24e60e64ae2be73c17dd', 'null', '01a2d71e57f81f57ac3553f2e25a574e', 1700006450, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564c24e60e64ae2be73c17dd/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "gather ''gather'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''gather'') at the top of the workflow", "ends_with_deploy": true}}', '01a2d71e82b466adceaaa2a329faed58', 3276806400, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e57154bc35dad46c4aa000000/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow", "ends_with_deploy": true}}', '01a2d71e82bb5613bc19c40fff96f57f', 3276806400, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "9fec933da6c4aaae", "value": "first:old"}', '01a2d71e564317f93e24044ec0ef7a13', 3276806390, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "version": "620ae0107f5ba682", "count": 2, "types": ["list", null, null], "value": ["a","b"]}', '01a2d71e56544a568bd8c74f1f0048bc', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/83a00300ad6a2502c3fd8f04f50b47f5.value', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "value": null, "raised": []}', '01a2d71e5680e0d9430a20952bdad150', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5668e8fed608a5e61b247428/83a00300ad6a2502c3fd8f04f50b47f5.value', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "value": null, "raised": []}', '01a2d71e5735e6d799a3e4657e93f33d', 3276806390, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "614cf617609f9b2a", "value": "first:old"}', '01a2d71e56437bf01f999c0ad48ae3ed', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/5feceb66ffc86f38d952786c6d696c79.value', '{"v": 2, "name": "0", "kind": "step", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "caaa7bbb281c7c4d", "value": "a:old"}', '01a2d71e564e93394bbec692d8acc59d', 3276806390, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/6b86b273ff34fce19d6b804eff5a3f57.value', '{"v": 2, "name": "1", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "a5f4e94db352f122", "value": "b:old"}', '01a2d71e565f5e33020dd2b010676ac6', 3276806390, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/57830aa8c20f22a7024c0c78b0576425.value', '{"v": 2, "name": "map/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "map/0", "call": "3004a4ff7ed67bbf", "value": "a:old"}', '01a2d71e5662bd750d6eb6c2d29bd6e1', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/turn-1', '["01a2d71e5662bd750d6eb6c2d29bd6e1", "step/01a2d71e561ca191f1d9990f91c16d54/57830aa8c20f22a7024c0c78b0576425.", "map/0", "map/0/step", [1700006390, 1700006390, 1798905419.3622491]]', '01a2d71e566224b8ce982096c217ac84', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/8761f47dd00b8d7d6ca81c9b3a38b305.value', '{"v": 2, "name": "map/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "map/1", "call": "b51e8d71a9900e88", "value": "b:old"}', '01a2d71e566406fa0f65d3dd8050dff3', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/turn-2', '["01a2d71e566406fa0f65d3dd8050dff3", "step/01a2d71e561ca191f1d9990f91c16d54/8761f47dd00b8d7d6ca81c9b3a38b305.", "map/1", "map/1/step", [1700006390, 1700006390, 1798905419.3642607]]', '01a2d71e5664ac977384b1de2eceaae9', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "value": null, "raised": []}', '01a2d71e56802720f78679e53e0eaed9', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5670a2bc5e0161a6ae46bd91/7edb360f06acaef2cc80dba16cf563f1.children', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "base": "01a2d71e57154bc35dad46c4aa", "count": 1, "tasks": [["changing", 1]]}', '01a2d71e5715ec724e46a1e4f4093f7b', 3276806390, '01a2d71e5670a2bc5e0161a6ae46bd91');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/5c6d243c944ed7c2e7f3f319d5bcbd60.value', '{"v": 2, "name": "parallel/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "parallel/1", "call": "66384acf6595bba1", "value": "b:old"}', '01a2d71e572d8bc5fa4cba361519c025', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/turn-2', '["01a2d71e572d8bc5fa4cba361519c025", "step/01a2d71e563824a52adcc46d83284599/5c6d243c944ed7c2e7f3f319d5bcbd60.", "parallel/1", "parallel/1/step", [1700006390, 1700006390, 1798905419.5656364]]', '01a2d71e572de2050f8ed6c70cc36ba5', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/83a00300ad6a2502c3fd8f04f50b47f5.value', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "value": null, "raised": []}', '01a2d71e5751ec878aacabb98db4403d', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2d71e5670a2bc5e0161a6ae46bd91/01a2d71e57154bc35dad46c4aa', '1', '01a2d71e57154bc35dad46c4aa', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e563824a52adcc46d83284599', 'null', '01a2d71e5762aef3623dcfbaecf54e55', 1700006450, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e564371de3016903c1714ee70', 'null', '01a2d71e5777086e7ad2a20a80edd16b', 1700006450, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e5668e8fed608a5e61b247428', 'null', '01a2d71e5749993f733c126eb48f01a1', 1700006450, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/attempt-13-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e57624632df6da5ca8aa7049a', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e576161842c1c7475c081965c', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "step ''parallel/0/step'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''parallel/0/step'') at the top of the workflow", "ends_with_deploy": true}}', '01a2d71e82b179aa550e6df478244e93', 3276806400, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e55fcb472a28d5decf440754d', 'null', '01a2d71e56890d3a89f55701b4ee5306', 1700006450, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e561ca191f1d9990f91c16d54', 'null', '01a2d71e568ad3a2f916182c9072679a', 1700006450, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/620ae0107f5ba682/01a2d71e562919a804657c08c13d21cb', 'null', '01a2d71e56890306f2893f8427fb658e', 1700006450, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e566962e659fd8ee86c6fcd54', 3276806390, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 4, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e566978b08b0fbcb3d0a53518', 3276806390, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e568904d9ea807e2c1619e286', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e5688e2ac252228bf78bec6d9', 3276806390, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e568a5ea676516e823cdc5c45', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e568a03250d6e86e0942e1773', 3276806390, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e568ab39dc6c49851f79a4ced', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e5689eec7a9e58b4cf41c4832', 3276806390, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e565af8063c245d996f6e7c61/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "340f6920decbe0a2", "value": "first:old"}', '01a2d71e571140a928095931805c2475', 3276806390, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/83a00300ad6a2502c3fd8f04f50b47f5.items', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "version": "620ae0107f5ba682", "count": 2, "types": ["list", ["list", null, null], ["list", null, null]], "value": [["",""],["",""]]}', '01a2d71e571eb3377bebeb5561d94b66', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564c24e60e64ae2be73c17dd/e9da0bd78f29fd838d1a89d411d6f2dd.children', '{"v": 2, "name": "gather", "kind": "gather", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "15bc91ba5e9afa4a", "base": "01a2d71e5729c32a65d93df931", "count": 2, "tasks": [["plain", 2]]}', '01a2d71e5729ed2833274cda9026df31', 3276806390, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "step ''1'': it has the arguments that ''0'' had in an earlier run; if a deploy has changed this on purpose, call job.changed(''1'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2d71e82a85e5ad0192ae5c94a3064', 3276806400, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "map ''map'': its items differ from those of an earlier run, to which its results belong; if a deploy has changed this on purpose, call job.changed(''map'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2d71e82ab1b269dfe6b2a6ffddec1', 3276806400, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e561ca191f1d9990f91c16d54/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "sample_holds.py:57: sample_holds.py:73: sample_holds.py:111: map ''map'' needs the same list in every run; sort a set, and read a query in a step", "ends_with_deploy": true}}', '01a2d71e82ad582bbdcd3a9fdf5c542f', 3276806400, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e563824a52adcc46d83284599/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "3c907e743d7ee9bd", "value": "first:old"}', '01a2d71e570e52b5fc2a87f28c55f89a', 3276806390, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564c24e60e64ae2be73c17dd/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "ec9b20fe33c0baed", "value": "first:old"}', '01a2d71e571a0c18094da0140220e53f', 3276806390, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/9cec8ed54c34d40530e21024bec1fd43.value', '{"v": 2, "name": "race/a/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "branch": "race/a", "call": "569a20ac1727472b", "value": "a:old"}', '01a2d71e574ac60aafb3dda31d05afc9', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/turn-1', '["01a2d71e574ac60aafb3dda31d05afc9", "step/01a2d71e564371de3016903c1714ee70/9cec8ed54c34d40530e21024bec1fd43.", "race/a", "race/a/step", [1700006390, 1700006390, 1798905419.5945704]]', '01a2d71e574a0a797c9e35c427218d28', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/129ce50dd90bf244858763d3f10932a9.value', '{"v": 2, "name": "race", "kind": "race", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "value": "a", "raised": [], "losers": []}', '01a2d71e575e1034f5783a88e4808b15', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71e5729c32a65d93df931000000/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700006390, 1700006390, "host:7738:957d5433"],"result":"a:old"}', '01a2d71e5729c32a65d93df931000000', 3276806390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71e5729c32a65d93df931000001/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700006390, 1700006390, "host:7738:957d5433"],"result":"b:old"}', '01a2d71e5729c32a65d93df931000001', 3276806390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/attempt-14-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5777e3b1d9158c9771f76908', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 4, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e5777c445a909b3e20353b754', 3276806390, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5668e8fed608a5e61b247428/attempt-17-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:7738:53965a56", "error": null}', '01a2d71e5749330a29795ab1bffe4499', 3276806390, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5668e8fed608a5e61b247428/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 3, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e57490cee9359f2f4229d0f14', 3276806390, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564371de3016903c1714ee70/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "race ''race'': its winner ''a'' is no longer one of its branches; keep that branch until the job has ended", "ends_with_deploy": true}}', '01a2d71e82b32093f0be332255c8a2f0', 3276806400, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e5668e8fed608a5e61b247428/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": null, "held": {"reason": "sample_holds.py:123: branch ''parallel/0'' returned without a checkpoint; if it had nothing to do, call job.skip() there; otherwise, every replay runs a branch again, so keep its work in steps, as in job.map(name, lambda item: job.step(\"do\", function, item), items); it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now", "ends_with_deploy": false}}', '01a2d71e82b9b5147ccb7e6af3d0a8c3', 3276806400, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e57154bc35dad46c4aa000000/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "09303b0314e0c2a0", "value": "first:old"}', '01a2d71e57a397633bbd705fb3341b29', 3276806390, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006340', '0', '01a2d71e5a7443c34df7673ce913facc', 1700006510, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2d71e5a838d41a827e4965c5dd679', 1700096390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006340/01a2d71e520a90556b0ff491e38a3fa7', '{"plain": [0.0, 0.0, [[0, 2]]]}', '01a2d71e5ab27face642e744cb7e5dbd', 1700096390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d71e64c667255895e4404b765448', 1700092790, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e544f926fe86423c1be9b6111/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006390, "wall": 1798905425.4222891, "dead": false, "value": "öld"}', '01a2d71e6e0366cbac6811525f0d6d48', 1700006450, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/01a2d71e520a90556b0ff491e38a3fa7', '{"plain": [2, 0, 0, 2, 0, 0, null], "changing": [0, 0, 0, 20, 0, 0, null], "parent": [0, 0, 0, 1, 0, 0, null]}', '01a2d71e7229e1ba1d2c98e4c6f22691', 1700096392, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564c24e60e64ae2be73c17dd/e9da0bd78f29fd838d1a89d411d6f2dd.value', '{"v": 2, "name": "gather", "kind": "gather", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:7738:53965a56", "call": "15bc91ba5e9afa4a", "base": "01a2d71e5729c32a65d93df931", "at": [1700006390.0, 1798905419.682577], "tasks": [["plain", 2]], "failed": {}, "value": ["a:old","b:old"]}', '01a2d71e57f5a09eb43cb109e1bf741b', 3276806390, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e564c24e60e64ae2be73c17dd/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 3, "from": 1700006390, "to": null, "worker": "host:7738:53965a56"}', '01a2d71e57f8291728031c01d911052c', 3276806390, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e544f926fe86423c1be9b6111', 'null', '01a2d71e6e6d0215f8dbd0cc34607390', 1700006450, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e544f926fe86423c1be9b6111', 'null', '01a2d71e6e6d2b01e7c650d8ba5bd072', 1700006450, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e544f926fe86423c1be9b6111', 'null', '01a2d71e544f926fe86423c1be9b6111', 1700006391, '01a2d71e544f926fe86423c1be9b6111');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e524bdfbc11776c3148f801ab', 'null', '01a2d71e828fcfe36d503c529623c16b', 1700006460, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e529abdc40678a49eb80c319b', 'null', '01a2d71e82905a4dde6241605f9a0584', 1700006460, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e52db134b7c4e4d74684c4f2a', 'null', '01a2d71e8293f3f7b171903a7719fbc9', 1700006460, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e53dd12712d0414727de36824', 'null', '01a2d71e829d8209ec9a4d0ee44f35ad', 1700006460, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e54ed07c6dff2961187761488', 'null', '01a2d71e829e90e1064aaf3cc2c7d73d', 1700006460, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e55a75c01b4f9e3f3cf81597b', 'null', '01a2d71e82a640c4e26449bf70c15e4d', 1700006460, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e55c04cfe3acd39a9f37ab358', 'null', '01a2d71e82a79db68e0bf43dd708985b', 1700006460, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e55fcb472a28d5decf440754d', 'null', '01a2d71e82abae81f9047365364c3a70', 1700006460, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e561ca191f1d9990f91c16d54', 'null', '01a2d71e82ad9e4830739ce7130f45ba', 1700006460, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e562919a804657c08c13d21cb', 'null', '01a2d71e82ac17e5c8ecbb4243a724bf', 1700006460, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e563824a52adcc46d83284599', 'null', '01a2d71e82b1dd6ce5e04956c28a8388', 1700006460, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e564371de3016903c1714ee70', 'null', '01a2d71e82b3a5836142bb5dae5824f4', 1700006460, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e564c24e60e64ae2be73c17dd', 'null', '01a2d71e82b4ff533073810555eaed21', 1700006460, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e565af8063c245d996f6e7c61', 'null', '01a2d71e82ba9ec0711c1e5ca5160341', 1700006460, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e5668e8fed608a5e61b247428', 'null', '01a2d71e82b9f67e3d2a12235706cb7c', 1700006460, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e57154bc35dad46c4aa000000', 'null', '01a2d71e82bb4f6641027aef9c3b9c8a', 1700006460, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e524bdfbc11776c3148f801ab', 'null', '01a2d71e828fd68fcbd814d2baed239a', 1700006460, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e529abdc40678a49eb80c319b', 'null', '01a2d71e82911c4afeb3b31eb961afd0', 1700006460, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e52db134b7c4e4d74684c4f2a', 'null', '01a2d71e82935291f49ef07debf641a0', 1700006460, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e53dd12712d0414727de36824', 'null', '01a2d71e829d82999f99d5e54f3e83af', 1700006460, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e54ed07c6dff2961187761488', 'null', '01a2d71e829e805baaa91e88edc00bfb', 1700006460, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e55a75c01b4f9e3f3cf81597b', 'null', '01a2d71e82a69c60c6289a7cf9b37589', 1700006460, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e55c04cfe3acd39a9f37ab358', 'null', '01a2d71e82a7360fb4164a3beda7e6c9', 1700006460, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e55fcb472a28d5decf440754d', 'null', '01a2d71e82ab3d7e5321100c76b82aee', 1700006460, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e561ca191f1d9990f91c16d54', 'null', '01a2d71e82ada90c25af52bb4de165f0', 1700006460, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e562919a804657c08c13d21cb', 'null', '01a2d71e82ac67a3df1f76dc720b9075', 1700006460, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e563824a52adcc46d83284599', 'null', '01a2d71e82b18c41c3c9b8f3a18e4a93', 1700006460, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e564371de3016903c1714ee70', 'null', '01a2d71e82b32f11680a135e30a5ece5', 1700006460, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e564c24e60e64ae2be73c17dd', 'null', '01a2d71e82b4507d8a4040e4a30e8908', 1700006460, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e57154bc35dad46c4aa000000', 'null', '01a2d71e82bbaf2838af751317baf9de', 1700006460, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e524bdfbc11776c3148f801ab', 'null', '01a2d71e524bdfbc11776c3148f801ab', 1700006401, '01a2d71e524bdfbc11776c3148f801ab');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e529abdc40678a49eb80c319b', 'null', '01a2d71e529abdc40678a49eb80c319b', 1700006401, '01a2d71e529abdc40678a49eb80c319b');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e52db134b7c4e4d74684c4f2a', 'null', '01a2d71e52db134b7c4e4d74684c4f2a', 1700006401, '01a2d71e52db134b7c4e4d74684c4f2a');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e53dd12712d0414727de36824', 'null', '01a2d71e53dd12712d0414727de36824', 1700006401, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e54ed07c6dff2961187761488', 'null', '01a2d71e54ed07c6dff2961187761488', 1700006401, '01a2d71e54ed07c6dff2961187761488');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e55a75c01b4f9e3f3cf81597b', 'null', '01a2d71e55a75c01b4f9e3f3cf81597b', 1700006401, '01a2d71e55a75c01b4f9e3f3cf81597b');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e55c04cfe3acd39a9f37ab358', 'null', '01a2d71e55c04cfe3acd39a9f37ab358', 1700006401, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e55fcb472a28d5decf440754d', 'null', '01a2d71e55fcb472a28d5decf440754d', 1700006401, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e561ca191f1d9990f91c16d54', 'null', '01a2d71e561ca191f1d9990f91c16d54', 1700006401, '01a2d71e561ca191f1d9990f91c16d54');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e562919a804657c08c13d21cb', 'null', '01a2d71e562919a804657c08c13d21cb', 1700006401, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e563824a52adcc46d83284599', 'null', '01a2d71e563824a52adcc46d83284599', 1700006401, '01a2d71e563824a52adcc46d83284599');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e564371de3016903c1714ee70', 'null', '01a2d71e564371de3016903c1714ee70', 1700006401, '01a2d71e564371de3016903c1714ee70');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e564c24e60e64ae2be73c17dd', 'null', '01a2d71e564c24e60e64ae2be73c17dd', 1700006401, '01a2d71e564c24e60e64ae2be73c17dd');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e565af8063c245d996f6e7c61', 'null', '01a2d71e565af8063c245d996f6e7c61', 1700006401, '01a2d71e565af8063c245d996f6e7c61');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e5668e8fed608a5e61b247428', 'null', '01a2d71e5668e8fed608a5e61b247428', 1700006401, '01a2d71e5668e8fed608a5e61b247428');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e57154bc35dad46c4aa000000', 'null', '01a2d71e57154bc35dad46c4aa000000', 1700006401, '01a2d71e57154bc35dad46c4aa000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e53dd12712d0414727de36824/mismatches', '{"first": "its arguments differ from those of an earlier run, so its saved value may belong to other work"}', '01a2d71e829be20e0679ab58c7f78d92', 3276806400, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e53dd12712d0414727de36824/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "step ''first'': cannot decode its saved value: value is the str ''first:old'', expected an int", "ends_with_deploy": true}}', '01a2d71e829db011e77b63c9e4c34fe2', 3276806400, '01a2d71e53dd12712d0414727de36824');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55c04cfe3acd39a9f37ab358/mismatches', '{"0": "its arguments differ from those of an earlier run, so its saved value may belong to other work"}', '01a2d71e82a75668a282fb5d798ff96a', 3276806400, '01a2d71e55c04cfe3acd39a9f37ab358');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e562919a804657c08c13d21cb/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2d71e5206af58b7b5684776e714ef@0", "held": {"reason": "parallel ''parallel'': it had 2 functions in an earlier run, and now has 1, of which the older ones must keep their positions; if a deploy has changed this on purpose, call job.changed(''parallel'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2d71e82ac2eb1ea6001ba6d4d3f7a', 3276806400, '01a2d71e562919a804657c08c13d21cb');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2d71e52060f8bdc4616d405efb07d', 'null', '01a2d71e82c0f24737dd198e67f9b9b0', 1700006460, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2d71e5206af58b7b5684776e714ef@0/01a2d71e52060f8bdc4616d405efb07d', 'null', '01a2d71e82c0073b65db44a7706c1ab2', 1700006460, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2d71e52060f8bdc4616d405efb07d', 'null', '01a2d71e52060f8bdc4616d405efb07d', 1700006401, '01a2d71e52060f8bdc4616d405efb07d');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2d71e55fcb472a28d5decf440754d/01a2d71e8474809fb5693b9e11ece4c4@4853606400', 'null', '01a2d71e8474809fb5693b9e11ece4c4', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71e55fcb472a28d5decf440754d/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798905431.1561973, "dead": false, "value": "öld"}', '01a2d71e845d36c9be2c2e85208fa496', 1700006460, '01a2d71e55fcb472a28d5decf440754d');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 22, true);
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
