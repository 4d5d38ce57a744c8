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
INSERT INTO alkstore.__alkstore_jobs VALUES (19, 'plain', '\x7b226c6162656c223a22626568696e64222c22706c616e223a2273746570227d', '{"alkstore-ref":"01a2cfbf767b7da4aea123351bf88745","alkstore-group":"ключ/1"}', 'delayed', 0, 64772006390, 1700006390, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2967, 'group', 1700006390, 64772006390, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'changing', '\x7b226368616e6765223a22726169736573227d', '{"alkstore-ref":"01a2cfbf7373506f215485aba34a22fb"}', 'delayed', 0, 4853606390, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: code that an earlier run had passed now raises Fail: déclined', 3007, 'held', 1700006390, 4853606390, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'changing', '\x7b226368616e6765223a2272656e616d6564227d', '{"alkstore-ref":"01a2cfbf70f0537663e70a09c44f39dc"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'changing', '\x7b226368616e6765223a2272657475726e6564227d', '{"alkstore-ref":"01a2cfbf71566b1d5cfff96221cdfa2d"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: the workflow returned before the saved ''first''; if a deploy or a rollback has removed that, call job.changed(''first'', ''signal'') at the top of the workflow, and otherwise read what the path depends on in a step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'changing', '\x7b226368616e6765223a226b696e64227d', '{"alkstore-ref":"01a2cfbf71cff81a069fed96d6290ba6"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sleep ''first'': it was a step in an earlier run; if a deploy has changed this on purpose, call job.changed(''first'') at the top of the workflow, and otherwise read what it depends on in a step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'changing', '\x7b226368616e6765223a2276616c7565227d', '{"alkstore-ref":"01a2cfbf729312ca43d59e7db72c27e1"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''first'': cannot decode its saved value: value is the str ''first:old'', expected an int', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'changing', '\x7b226368616e6765223a22656e717565756573227d', '{"alkstore-ref":"01a2cfbf73c52b4dc9361a2aa5d17342"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:72: sample_holds.py:93: every replay would enqueue this again; use job.call or job.step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'changing', '\x7b226368616e6765223a22736c65657073227d', '{"alkstore-ref":"01a2cfbf7427d06cfa81c5ca9a5e3eff"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:72: sample_holds.py:95: this awaits something other than a checkpoint; move it into job.step, or use job.sleep', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'changing', '\x7b226368616e6765223a226c6f6f70227d', '{"alkstore-ref":"01a2cfbf74b34cee3e7357b093e77e25"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''1'': it has the arguments that ''0'' had in an earlier run; if a deploy has changed this on purpose, call job.changed(''1'') at the top of the workflow, and otherwise read what it depends on in a step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'changing', '\x7b226368616e6765223a226d6170227d', '{"alkstore-ref":"01a2cfbf74d99c85cf50f71b818effdc"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: map ''map'': its items differ from those of an earlier run, to which its results belong; if a deploy has changed this on purpose, call job.changed(''map'') at the top of the workflow, and otherwise read what it depends on in a step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'changing', '\x7b226368616e6765223a22696e736572746564227d', '{"alkstore-ref":"01a2cfbf7015fee73083332f17362f26","alkstore-group":"ключ/1","alkstore-key":"fb953e5a3df9c54d7930b2ccd59fabbe"}', 'delayed', 0, 4853606400, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''inserted'': this run has not reached the saved ''first''; if a deploy has renamed or moved that, undo it, or it runs again; if a deploy or a rollback has removed it, call job.changed(''first'') at the top of the workflow; if it has inserted ''inserted'', call job.changed(''inserted''); otherwise read what the path depends on in a step', 3021, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'changing', '\x7b226368616e6765223a22617267756d656e7473227d', '{"alkstore-ref":"01a2cfbf7545d86210f386abd9302bbf"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''parallel/0/step'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''parallel/0/step'') at the top of the workflow', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, 'changing', '\x7b226368616e6765223a22676174686572227d', '{"alkstore-ref":"01a2cfbf757fef4b4556e65cfccac34b"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: gather ''gather'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''gather'') at the top of the workflow', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'parent', '\x7b226368616e6765223a2272656e616d6564227d', '{"alkstore-ref":"01a2cfbf7646f50a06bb29d38f769449"}', 'delayed', 0, 4853606390, 1700006390, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2957, 'children', 1700006390, 4853606390, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'changing', '\x7b226368616e6765223a2272616365227d', '{"alkstore-ref":"01a2cfbf75635972fc4fc7e0d87ea61d"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: race ''race'': its winner ''a'' is no longer one of its branches; keep that branch until the job has ended', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, 'changing', '\x7b226368616e6765223a22617761697473227d', '{"alkstore-ref":"01a2cfbf75968e31a8eb27bba6a5e5a4"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:72: sample_holds.py:97: this awaits something other than a checkpoint; move it into job.step; it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'changing', '\x7b226368616e6765223a22736574227d', '{"alkstore-ref":"01a2cfbf7515730e1733832547ecc71c"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:57: sample_holds.py:73: sample_holds.py:111: map ''map'' needs the same list in every run; sort a set, and read a query in a step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'changing', '\x7b226368616e6765223a22706172616c6c656c227d', '{"alkstore-ref":"01a2cfbf7527bee0b2847f88c821a5ef"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: parallel ''parallel'': it had 2 functions in an earlier run, and now has 1, of which the older ones must keep their positions; if a deploy has changed this on purpose, call job.changed(''parallel'') at the top of the workflow, and otherwise read what it depends on in a step', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, 'changing', '\x7b226368616e6765223a226272616e6368227d', '{"alkstore-ref":"01a2cfbf76094c0d3a6676bec17b20dd"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: sample_holds.py:123: branch ''parallel/0'' returned without a checkpoint; if it had nothing to do, call job.skip() there; otherwise, every replay runs a branch again, so keep its work in steps, as in job.map(name, lambda item: job.step("do", function, item), items); it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (22, 'changing', '\x7b226368616e6765223a2272656e616d6564227d', '{"alkstore-ref":"01a2cfbf77d624cc7f38eaf674000000","alkstore-parent":"01a2cfbf7646f50a06bb29d38f769449"}', 'delayed', 0, 4853606399, 1700006390, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow', 3021, 'held', 1700006399, 4853606399, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/changing/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2cfbf7015fee73083332f17362f26', 1700006450, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002850', '01a2cfbf8f346e08d25b461c4d886e53', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/changing', '{"task": "changing", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf72008b33e8ec5f613aa4dbed', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parent', '{"task": "parent", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf7200b2e66b244538a9653351', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfbf8e5a5e520966fdb3db4949a7', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/changing', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["change"], "var_keyword": null}', '01a2cfbf8e5a304785803f3b3db0bb5d', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf70f0537663e70a09c44f39dc/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf73e930c14816e8ab021d9c82', 3276806390, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf70f0537663e70a09c44f39dc/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf73e8ef7cc0b34ba216a572a7', 3276806390, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2cfbf8e5a241fcf350e1963f523d8', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2cfbf8e5acefc2a4eabc7e6372591', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfbf8e5a40d8ba7e0a9f89f9218e', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfbf8e5a76e812e0d2a2fedd5657', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfbf8e5aac04b79f2c0d8afa46da', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parent', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["change"], "var_keyword": null}', '01a2cfbf8e5a201d30cb494341945257', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfbf8e5af5635491e101334dee74', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2cfbf71fe46748c3305c33841ebdf', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf7200c58443797b204578657e', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf7200958cb6aa06e0534a7a9c', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf72001fce28a6441f70657dbc', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf72003e359ec0df7fcdc72505', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf72004a80cdbb878118e9c27c', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf7200ef9763ec5a1778310592', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf7200d8923dcf50b7368efe18', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2cfbf7200a436bec6e26ba872fc5c', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/ce441df3d3b7c0cbf7aaccf7483666a0', '0', '01a2cfbf725d4fcb84c16e6e2206b61f', 1700006450, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/c6759bd1a004799811e371056a95b41f', '0', '01a2cfbf72c2feafed0283bcc53f3836', 1700006450, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71cff81a069fed96d6290ba6/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "38ba5ef0d3257dd6", "value": "first:old"}', '01a2cfbf7395e24d7b9f5d822358b165', 3276806390, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf70f0537663e70a09c44f39dc/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "09303b0314e0c2a0", "value": "first:old"}', '01a2cfbf737206cb1bf44c59e1538b0b', 3276806390, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71566b1d5cfff96221cdfa2d/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "02b81e883b038766", "value": "first:old"}', '01a2cfbf739af37c89c4488d351a135c', 3276806390, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf729312ca43d59e7db72c27e1/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "66b5b148b2b7e7f7", "value": "first:old"}', '01a2cfbf7410822c7531e04692e3d83a', 3276806390, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002850', '01a2cfbf8f34a6aa0f33d145327ee7ab', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002850', '01a2cfbf8f34f1126a37b22f7648ee54', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002850', '01a2cfbf8f346055e03d3032bb73f56b', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2cfbf701ca4c8b50617a02f2e2e13', '{"host": "host", "pid": 21324, "queues": [["alert", "host:21324:b815c5fd", 50, 0, false], ["alert", "host:21324:bf826d91", 50, 0, false], ["blocking flow", "host:21324:b815c5fd", 50, 0, false], ["blocking flow", "host:21324:bf826d91", 50, 0, false], ["changing", "host:21324:b815c5fd", 50, 0, false], ["flow", "host:21324:b815c5fd", 50, 0, false], ["flow", "host:21324:bf826d91", 50, 0, false], ["fragile", "host:21324:b815c5fd", 50, 0, false], ["fragile", "host:21324:bf826d91", 50, 0, false], ["letter@mail", "host:21324:b815c5fd", 1, 0, false], ["letter@mail", "host:21324:bf826d91", 1, 0, false], ["parcel@mail", "host:21324:b815c5fd", 1, 0, false], ["parcel@mail", "host:21324:bf826d91", 1, 0, false], ["parent", "host:21324:b815c5fd", 50, 0, false], ["plain", "host:21324:b815c5fd", 50, 0, false], ["plain", "host:21324:bf826d91", 50, 0, false], ["tick", "host:21324:b815c5fd", 50, 0, false], ["tick", "host:21324:bf826d91", 50, 0, false]], "tasks": [], "loops": [{"id": "host:21324:bf826d91", "stopping": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}, {"id": "host:21324:b815c5fd", "stopping": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "changing": null, "parent": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "594d43ed899a92dd", "67204c62518c698c", "b6d9f70681a67a78", "c5572a6998d65559", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "process-01a2cfbf7013961857a45fb8946bc1b8"], "jobs": [], "started_at": 1700006390, "seen_at": 1700006391}', '01a2cfbf90e49bfe2a1736c13862d468', 1700006436, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/c6759bd1a004799811e371056a95b41f', '0', '01a2cfbfa23d8869ff23f4b371aed8fe', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/ce441df3d3b7c0cbf7aaccf7483666a0', '0', '01a2cfbfa243225eacf97e8acd9f34d4', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002850', '01a2cfbf8f349aa307f0134ad5b7f1cd', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "version": "620ae0107f5ba682", "count": 2, "types": ["list", null, null], "value": ["a","b"]}', '01a2cfbf75f4a0931c0b0de7935c6b1b', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/5c6d243c944ed7c2e7f3f319d5bcbd60.value', '{"v": 2, "name": "parallel/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "parallel/1", "call": "2a70fe59d1ad0d7c", "value": "b:old"}', '01a2cfbf763bf67f975a3e350fface9e', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/turn-2', '["01a2cfbf763bf67f975a3e350fface9e", "step/01a2cfbf7527bee0b2847f88c821a5ef/5c6d243c944ed7c2e7f3f319d5bcbd60.", "parallel/1", "parallel/1/step", [1700006390, 1700006390, 1798781761.0835245]]', '01a2cfbf763d41e6e4299dd9346c60e2', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/9cec8ed54c34d40530e21024bec1fd43.value', '{"v": 2, "name": "race/a/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "race/a", "call": "569a20ac1727472b", "value": "a:old"}', '01a2cfbf769d9e6c6171f65e77e18764', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/turn-1', '["01a2cfbf769d9e6c6171f65e77e18764", "step/01a2cfbf75635972fc4fc7e0d87ea61d/9cec8ed54c34d40530e21024bec1fd43.", "race/a", "race/a/step", [1700006390, 1700006390, 1798781761.1819441]]', '01a2cfbf769d8a403d75fd4f4955e107', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf757fef4b4556e65cfccac34b/e9da0bd78f29fd838d1a89d411d6f2dd.children', '{"v": 2, "name": "gather", "kind": "gather", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "15bc91ba5e9afa4a", "base": "01a2cfbf76af5592f18a7f5d51", "count": 2, "tasks": [["plain", 2]]}', '01a2cfbf76b4af6e8df7223a84885493', 3276806390, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/da729f24e46e8b2863de65c2a5789e07', '1700002850', '01a2cfbf8f34959cb34f7bd6825fc1a3', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002850', '01a2cfbf8f349dae41fdec7d9ddd0259', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e47125968b3b71049fbc4802d1e40a71', '1700002850', '01a2cfbf8f345a77202c04b81cbc2b1a', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002850', '01a2cfbf8f3484efc20e338c3d6338cb', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002850', '01a2cfbf8f344c931d581076dcefbcaf', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/group/fb953e5a3df9c54d7930b2ccd59fabbe', '{"01a2cfbf7015fee73083332f17362f26": [1, 1]}', '01a2cfbf7426e0783778623d67b35dea', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7427d06cfa81c5ca9a5e3eff/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "47952e6aa944dc48", "value": "first:old"}', '01a2cfbf7527ff50481687408605e619', 3276806390, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7373506f215485aba34a22fb/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf74ee4dc3526e5d8fa84ca413', 3276806390, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7373506f215485aba34a22fb/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf74ed6d648d0f2eccae0bad8e', 3276806390, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf73c52b4dc9361a2aa5d17342/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf750819b1a107634324d33a15', 3276806390, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf73c52b4dc9361a2aa5d17342/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf7508d1a408245eab1d39fb08', 3276806390, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7427d06cfa81c5ca9a5e3eff/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf7540308ab451a96093cd636a', 3276806390, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7427d06cfa81c5ca9a5e3eff/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf753f520173747685e344dfc6', 3276806390, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/d5c0de770b1c5c8e6cc6525f6cb30899.value', '{"v": 2, "name": "parallel/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "parallel/0", "call": "0976c89156564b0c", "value": "a:old"}', '01a2cfbf763a45a20e61b9dce3973b2d', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/turn-1', '["01a2cfbf763a45a20e61b9dce3973b2d", "step/01a2cfbf7527bee0b2847f88c821a5ef/d5c0de770b1c5c8e6cc6525f6cb30899.", "parallel/0", "parallel/0/step", [1700006390, 1700006390, 1798781761.082635]]', '01a2cfbf763acba74fd529cf47adf6ac', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/d5c0de770b1c5c8e6cc6525f6cb30899.value', '{"v": 2, "name": "parallel/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "parallel/0", "call": "d0201123237f9aa4", "value": "a:old"}', '01a2cfbf7649885c0183cde9db620fac', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/turn-1', '["01a2cfbf7649885c0183cde9db620fac", "step/01a2cfbf7545d86210f386abd9302bbf/d5c0de770b1c5c8e6cc6525f6cb30899.", "parallel/0", "parallel/0/step", [1700006390, 1700006390, 1798781761.0978413]]', '01a2cfbf7649035f60cb30221cc49c51', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf757fef4b4556e65cfccac34b/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "ec9b20fe33c0baed", "value": "first:old"}', '01a2cfbf769bd5619c397522942f4c7b', 3276806390, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfbf76af5592f18a7f5d51000000/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700006390, 1700006390, "host:21324:bf826d91"],"result":"a:old"}', '01a2cfbf76af5592f18a7f5d51000000', 3276806390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7373506f215485aba34a22fb/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006390, "until": 4853606390, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "code that an earlier run had passed now raises Fail: d\u00e9clined", "ends_with_deploy": true}}', '01a2cfbf8f6d8e6beb465db90165d2a9', 3276806390, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf73c52b4dc9361a2aa5d17342/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "sample_holds.py:57: sample_holds.py:72: sample_holds.py:93: every replay would enqueue this again; use job.call or job.step", "ends_with_deploy": true}}', '01a2cfbfa158b00ba5015b82bcd34ba9', 3276806399, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7427d06cfa81c5ca9a5e3eff/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "sample_holds.py:57: sample_holds.py:72: sample_holds.py:95: this awaits something other than a checkpoint; move it into job.step, or use job.sleep", "ends_with_deploy": true}}', '01a2cfbfa16071834d07f38d5975b6f9', 3276806399, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7373506f215485aba34a22fb/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "9aae86b94ec4646d", "value": "first:old"}', '01a2cfbf74b5b58b26ed3dfd518d22f8', 3276806390, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/5c6d243c944ed7c2e7f3f319d5bcbd60.value', '{"v": 2, "name": "parallel/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "parallel/1", "call": "66384acf6595bba1", "value": "b:old"}', '01a2cfbf764ab8011d4bdb0c1873f95f', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/turn-2', '["01a2cfbf764ab8011d4bdb0c1873f95f", "step/01a2cfbf7545d86210f386abd9302bbf/5c6d243c944ed7c2e7f3f319d5bcbd60.", "parallel/1", "parallel/1/step", [1700006390, 1700006390, 1798781761.0987384]]', '01a2cfbf764a05740aca9e4be8db5fe1', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf73c52b4dc9361a2aa5d17342/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "50fcd9cd8902de6a", "value": "first:old"}', '01a2cfbf74d366a69f5c0311f8d7a6b9', 3276806390, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "9fec933da6c4aaae", "value": "first:old"}', '01a2cfbf7518b948a453d79565e4cc73', 3276806390, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "614cf617609f9b2a", "value": "first:old"}', '01a2cfbf75b21ae02200a03d8eb2c47d', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "466d2f3e564e1f6f", "value": "first:old"}', '01a2cfbf75b2ce766da1e6fc9360283f', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/83a00300ad6a2502c3fd8f04f50b47f5.items', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "version": "620ae0107f5ba682", "count": 2, "types": ["list", ["list", null, null], ["list", null, null]], "value": [["",""],["",""]]}', '01a2cfbf75f620978589be28c29bf08c', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/83a00300ad6a2502c3fd8f04f50b47f5.items', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "version": "620ae0107f5ba682", "count": 2, "types": ["list", ["list", null, null], ["list", null, null]], "value": [["",""],["",""]]}', '01a2cfbf76090839c95cb85cf7193e1d', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/57830aa8c20f22a7024c0c78b0576425.value', '{"v": 2, "name": "map/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "map/0", "call": "3004a4ff7ed67bbf", "value": "a:old"}', '01a2cfbf7620c673f247369721f53d5a', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/turn-1', '["01a2cfbf7620c673f247369721f53d5a", "step/01a2cfbf7515730e1733832547ecc71c/57830aa8c20f22a7024c0c78b0576425.", "map/0", "map/0/step", [1700006390, 1700006390, 1798781761.056596]]', '01a2cfbf76208feb58567b17f242ae88', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7015fee73083332f17362f26/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "b48b3c81aa79f57b", "value": "first:old"}', '01a2cfbf764d1e2a28f0180075840207', 3276806390, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/8761f47dd00b8d7d6ca81c9b3a38b305.value', '{"v": 2, "name": "map/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "map/1", "call": "4355fe01fdf81fff", "value": "b:old"}', '01a2cfbf7623dddf28559af3ea7335ca', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/turn-2', '["01a2cfbf7623dddf28559af3ea7335ca", "step/01a2cfbf74d99c85cf50f71b818effdc/8761f47dd00b8d7d6ca81c9b3a38b305.", "map/1", "map/1/step", [1700006390, 1700006390, 1798781761.06523]]', '01a2cfbf76298a539d3312ee583197ac', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75968e31a8eb27bba6a5e5a4/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "340f6920decbe0a2", "value": "first:old"}', '01a2cfbf769046220f01f571443bd1f1', 3276806390, '01a2cfbf75968e31a8eb27bba6a5e5a4');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/83a00300ad6a2502c3fd8f04f50b47f5.value', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "value": null, "raised": []}', '01a2cfbf7699488a174e44404bec1f17', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf76094c0d3a6676bec17b20dd/83a00300ad6a2502c3fd8f04f50b47f5.items', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "version": "620ae0107f5ba682", "count": 1, "types": ["list", ["list", null, null]], "value": [["",""]]}', '01a2cfbf76a55e70f49c7bfc90c6d74f', 3276806390, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/129ce50dd90bf244858763d3f10932a9.value', '{"v": 2, "name": "race", "kind": "race", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "value": "a", "raised": [], "losers": []}', '01a2cfbf76c491233a9f4667fb34f225', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf73c52b4dc9361a2aa5d17342', 'null', '01a2cfbfa1588a3e0c55e6c7c3a2aa8a', 1700006459, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71566b1d5cfff96221cdfa2d/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf740dc3667bd752787b7209c7', 3276806390, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71566b1d5cfff96221cdfa2d/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf740c3b0540e28907793c8700', 3276806390, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71cff81a069fed96d6290ba6/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf73c9a0b7a3933a55108e20d6', 3276806390, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71cff81a069fed96d6290ba6/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf73c8a6f7ef02cf00dfac8018', 3276806390, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf729312ca43d59e7db72c27e1/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf742bd3b5c374f3170f5b279a', 3276806390, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf729312ca43d59e7db72c27e1/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf742ae27bd703230e1cd7bd95', 3276806390, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/5feceb66ffc86f38d952786c6d696c79.value', '{"v": 2, "name": "0", "kind": "step", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "caaa7bbb281c7c4d", "value": "a:old"}', '01a2cfbf753c60aa72a19d1dc7426faa', 3276806390, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/6b86b273ff34fce19d6b804eff5a3f57.value', '{"v": 2, "name": "1", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "a5f4e94db352f122", "value": "b:old"}', '01a2cfbf754ffdfe22b80b6420dfc9de', 3276806390, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "3c907e743d7ee9bd", "value": "first:old"}', '01a2cfbf75c9afd233b969c25a24b6aa', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/57830aa8c20f22a7024c0c78b0576425.value', '{"v": 2, "name": "map/0/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "map/0", "call": "c571ab8028556c13", "value": "a:old"}', '01a2cfbf7622268b7bfd9b045b83828b', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/turn-1', '["01a2cfbf7622268b7bfd9b045b83828b", "step/01a2cfbf74d99c85cf50f71b818effdc/57830aa8c20f22a7024c0c78b0576425.", "map/0", "map/0/step", [1700006390, 1700006390, 1798781761.0583124]]', '01a2cfbf7622ad06504ce5120210b27e', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/8761f47dd00b8d7d6ca81c9b3a38b305.value', '{"v": 2, "name": "map/1/step", "kind": "step", "n": 4, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "map/1", "call": "b51e8d71a9900e88", "value": "b:old"}', '01a2cfbf76219da1d0ae5ca855943eb1', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/turn-2', '["01a2cfbf76219da1d0ae5ca855943eb1", "step/01a2cfbf7515730e1733832547ecc71c/8761f47dd00b8d7d6ca81c9b3a38b305.", "map/1", "map/1/step", [1700006390, 1700006390, 1798781761.0576713]]', '01a2cfbf7621a909b87455ef741a79e4', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/9cec8ed54c34d40530e21024bec1fd43.begun', '{"v": 2, "name": "race/a/step", "kind": "step", "n": 3, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "branch": "race/a", "call": "569a20ac1727472b", "attempt": "9cec8ed54c34d40530e21024bec1fd43"}', '01a2cfbf7681e9bd2c97bdf624b76eaa', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf76094c0d3a6676bec17b20dd/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "4c1ed3c1810d4706", "value": "first:old"}', '01a2cfbf769828f4540675eff9577a01', 3276806390, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf70f0537663e70a09c44f39dc/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow", "ends_with_deploy": true}}', '01a2cfbfa134615f5d7e156bc4699a41', 3276806399, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71566b1d5cfff96221cdfa2d/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "the workflow returned before the saved ''first''; if a deploy or a rollback has removed that, call job.changed(''first'', ''signal'') at the top of the workflow, and otherwise read what the path depends on in a step", "ends_with_deploy": true}}', '01a2cfbfa13cecf10214c5245a19b1f0', 3276806399, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "053436a2e28b47d5", "value": "first:old"}', '01a2cfbf75b39c4633f4d95083be5c26', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "version": "620ae0107f5ba682", "count": 2, "types": ["list", null, null], "value": ["a","b"]}', '01a2cfbf75f5b9123059afd14b58743a', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "7fd586ebe71caee1", "value": "first:old"}', '01a2cfbf75da5163cd2e39500fd8873e', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "value": null, "raised": []}', '01a2cfbf76992934af20a90ca745e999', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf7578dd83282244ff3142b693', 3276806390, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 4, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf7577d16bfb3f546924615e2b', 3276806390, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7015fee73083332f17362f26/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf766953d1e25c5a0a4f5c3638', 3276806390, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7015fee73083332f17362f26/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf7668a40acd7b67b4bbc417ad', 3276806390, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "step ''1'': it has the arguments that ''0'' had in an earlier run; if a deploy has changed this on purpose, call job.changed(''1'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2cfbfa163bc0dd76f92556917f367', 3276806399, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7015fee73083332f17362f26/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "step ''inserted'': this run has not reached the saved ''first''; if a deploy has renamed or moved that, undo it, or it runs again; if a deploy or a rollback has removed it, call job.changed(''first'') at the top of the workflow; if it has inserted ''inserted'', call job.changed(''inserted''); otherwise read what the path depends on in a step", "ends_with_deploy": true}}', '01a2cfbfa2048d6aa833b5a9e5171045', 3276806400, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/129ce50dd90bf244858763d3f10932a9.items', '{"v": 2, "name": "race", "kind": "race", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "version": "620ae0107f5ba682", "count": 1, "types": ["list", null], "value": ["a"]}', '01a2cfbf76425d139d144958d5f72c4a', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "value": null, "raised": []}', '01a2cfbf7699de71aa039f4401e16102', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf76094c0d3a6676bec17b20dd/83a00300ad6a2502c3fd8f04f50b47f5.value', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "value": null, "raised": []}', '01a2cfbf76c498de5ea5d65bbaa72862', 3276806390, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('line/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000019', 'null', '01a2cfbf767b7da4aea123351bf88745', NULL, '01a2cfbf767b7da4aea123351bf88745');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/83a00300ad6a2502c3fd8f04f50b47f5.value', '{"v": 2, "name": "parallel", "kind": "parallel", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "value": null, "raised": []}', '01a2cfbf76aab7e8496991d26bcbe266', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7646f50a06bb29d38f769449/7edb360f06acaef2cc80dba16cf563f1.children', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "base": "01a2cfbf77d624cc7f38eaf674", "count": 1, "tasks": [["changing", 1]]}', '01a2cfbf77d6be680ddd2c3a69e6c4db', 3276806390, '01a2cfbf7646f50a06bb29d38f769449');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2cfbf7646f50a06bb29d38f769449/01a2cfbf77d624cc7f38eaf674', '1', '01a2cfbf77d624cc7f38eaf674', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/e47125968b3b71049fbc4802d1e40a71/594d43ed899a92dd/01a2cfbf7646f50a06bb29d38f769449', 'null', '01a2cfbf78a98827b64744b106e6bb65', 1700006450, '01a2cfbf7646f50a06bb29d38f769449');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7646f50a06bb29d38f769449/attempt-18-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf78a992947ef8b7b43594f0c6', 3276806390, '01a2cfbf7646f50a06bb29d38f769449');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7646f50a06bb29d38f769449/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006390, "until": 4853606390, "for": [["call", "call"]], "signals": [], "children": {"01a2cfbf77d624cc7f38eaf674": 1}, "version": "594d43ed899a92dd"}', '01a2cfbf78a95a3dca4913a540501b54', 3276806390, '01a2cfbf7646f50a06bb29d38f769449');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006340', '0', '01a2cfbf792c0331d31391cd60b69b29', 1700006510, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2cfbf7978e015cb39604a1568012a', 1700096390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2cfbf79926f2854882064ae846dff', 1700006430, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2cfbf83bb7f0d02a28a24cc5d1b90', 1700092790, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7373506f215485aba34a22fb/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006390, "wall": 1798781767.2759054, "dead": false, "value": "öld"}', '01a2cfbf8e3ae886ef6b2f7c2a620513', 1700006450, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2cfbf8e5a5e7a7952fd4f831f7141', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76abe0de7352cc309b6bccc4', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76aaa9b4be1175df9d286bfe', 3276806390, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76aeffa5e08b23aba5706507', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76aeaf2db55195ba4cd3d9e8', 3276806390, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76a933054561c49239521c7c', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76a84346cb3a9b6ad949a602', 3276806390, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/attempt-13-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76c19782ff57d5a0918a65af', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 5, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76bf7debb1f45c8269f0b6ae', 3276806390, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/attempt-14-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76d23e382d8b716ebeddcd57', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 4, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76d29cbe80f1025eade30074', 3276806390, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75968e31a8eb27bba6a5e5a4/attempt-16-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76a3b5f2e9b3f6b9192c1d90', 3276806390, '01a2cfbf75968e31a8eb27bba6a5e5a4');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75968e31a8eb27bba6a5e5a4/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76a200f738ef9750a353a630', 3276806390, '01a2cfbf75968e31a8eb27bba6a5e5a4');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf76094c0d3a6676bec17b20dd/attempt-17-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf76cdc09533a18049c16da154', 3276806390, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf76094c0d3a6676bec17b20dd/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 3, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf76cd5ef27b613a1ac94fce0b', 3276806390, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfbf76af5592f18a7f5d51000001/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700006390, 1700006390, "host:21324:bf826d91"],"result":"b:old"}', '01a2cfbf76af5592f18a7f5d51000001', 3276806390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "map ''map'': its items differ from those of an earlier run, to which its results belong; if a deploy has changed this on purpose, call job.changed(''map'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2cfbfa172e4f828ee6da275e4ea59', 3276806399, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7515730e1733832547ecc71c/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "sample_holds.py:57: sample_holds.py:73: sample_holds.py:111: map ''map'' needs the same list in every run; sort a set, and read a query in a step", "ends_with_deploy": true}}', '01a2cfbfa17d22551462d61dc9b97d58', 3276806399, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7527bee0b2847f88c821a5ef/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "parallel ''parallel'': it had 2 functions in an earlier run, and now has 1, of which the older ones must keep their positions; if a deploy has changed this on purpose, call job.changed(''parallel'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2cfbfa182054faa170e241c434b81', 3276806399, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf757fef4b4556e65cfccac34b/attempt-15-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf77fe54bf62a097b443cc8fed', 3276806390, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf757fef4b4556e65cfccac34b/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "gather ''gather'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''gather'') at the top of the workflow", "ends_with_deploy": true}}', '01a2cfbfa1bf957bc6070c7b0cf2304a', 3276806399, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf76094c0d3a6676bec17b20dd/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": null, "held": {"reason": "sample_holds.py:123: branch ''parallel/0'' returned without a checkpoint; if it had nothing to do, call job.skip() there; otherwise, every replay runs a branch again, so keep its work in steps, as in job.map(name, lambda item: job.step(\"do\", function, item), items); it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now", "ends_with_deploy": false}}', '01a2cfbfa1bd86b8cb437c3159e57665', 3276806399, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf77d624cc7f38eaf674000000/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "09303b0314e0c2a0", "value": "first:old"}', '01a2cfbf78d2edd14fecd1b523c0d63f', 3276806390, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf757fef4b4556e65cfccac34b/e9da0bd78f29fd838d1a89d411d6f2dd.value', '{"v": 2, "name": "gather", "kind": "gather", "n": 2, "from": 1700006390, "to": 1700006390, "worker": "host:21324:cf160599", "call": "15bc91ba5e9afa4a", "base": "01a2cfbf76af5592f18a7f5d51", "at": [1700006390.0, 1798781761.573437], "tasks": [["plain", 2]], "failed": {}, "value": ["a:old","b:old"]}', '01a2cfbf78d862d21648452d0b01374f', 3276806390, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf757fef4b4556e65cfccac34b/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 3, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf78e25c0275cb66daef35dde7', 3276806390, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf77d624cc7f38eaf674000000/attempt-22-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006390, "to": null, "worker": "host:21324:cf160599", "error": null}', '01a2cfbf78ddb7167f101d3d3adba64c', 3276806390, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf77d624cc7f38eaf674000000/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006390, "to": null, "worker": "host:21324:cf160599"}', '01a2cfbf78dcf1f2548eb032608b5fef', 3276806390, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006340/01a2cfbf701ca4c8b50617a02f2e2e13', '{"plain": [0.0, 0.0, [[0, 2]]]}', '01a2cfbf796045386cbc0b11f272c356', 1700096390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf7373506f215485aba34a22fb', 'null', '01a2cfbf8f6d7a6e0746aa80fcf1feb8', 1700006450, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf7373506f215485aba34a22fb', 'null', '01a2cfbf8f6d697857db2547925d1cd1', 1700006450, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf7373506f215485aba34a22fb', 'null', '01a2cfbf7373506f215485aba34a22fb', 1700006391, '01a2cfbf7373506f215485aba34a22fb');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/01a2cfbf701ca4c8b50617a02f2e2e13', '{"plain": [2, 0, 0, 2, 0, 0, null], "changing": [0, 0, 0, 20, 0, 0, null], "parent": [0, 0, 0, 1, 0, 0, null]}', '01a2cfbf90e436c07a733eff4e6bd17e', 1700096391, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf70f0537663e70a09c44f39dc', 'null', '01a2cfbfa13398f3e12ad1bab2274a5e', 1700006459, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf71566b1d5cfff96221cdfa2d', 'null', '01a2cfbfa13c9a26a5a6fb71651786eb', 1700006459, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf71cff81a069fed96d6290ba6', 'null', '01a2cfbfa1402bc0cbb2fbebb157dffc', 1700006459, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf729312ca43d59e7db72c27e1', 'null', '01a2cfbfa14fbc39cee950aa9638cabb', 1700006459, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf729312ca43d59e7db72c27e1/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "step ''first'': cannot decode its saved value: value is the str ''first:old'', expected an int", "ends_with_deploy": true}}', '01a2cfbfa150ccd6f2fe0c86252e34fd', 3276806399, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf7545d86210f386abd9302bbf/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "step ''parallel/0/step'': its arguments differ from those of an earlier run, so going on could skip or repeat work; if a deploy has changed them, roll it back, and otherwise read what they depend on in a step; only if it is still the same work, which then counts as done, call job.changed(''parallel/0/step'') at the top of the workflow", "ends_with_deploy": true}}', '01a2cfbfa1a2971276aa867e5ccea321', 3276806399, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75635972fc4fc7e0d87ea61d/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "race ''race'': its winner ''a'' is no longer one of its branches; keep that branch until the job has ended", "ends_with_deploy": true}}', '01a2cfbfa1ae0f7ad6dd0364385bb8a6', 3276806399, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf75968e31a8eb27bba6a5e5a4/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": null, "held": {"reason": "sample_holds.py:57: sample_holds.py:72: sample_holds.py:97: this awaits something other than a checkpoint; move it into job.step; it may already have had an effect, so a deploy does not retry this job: correct the code, then use Run now", "ends_with_deploy": false}}', '01a2cfbfa1e08ffc2e19201e36be1e10', 3276806399, '01a2cfbf75968e31a8eb27bba6a5e5a4');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf7427d06cfa81c5ca9a5e3eff', 'null', '01a2cfbfa160cd09ef0aa53498b10a78', 1700006459, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf74b34cee3e7357b093e77e25', 'null', '01a2cfbfa16247a19d13508709cee069', 1700006459, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf74d99c85cf50f71b818effdc', 'null', '01a2cfbfa172e8b0589b65e07248701d', 1700006459, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf7515730e1733832547ecc71c', 'null', '01a2cfbfa17c217de6f645dc3755e8f1', 1700006459, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf7527bee0b2847f88c821a5ef', 'null', '01a2cfbfa1823e6616705ccd4baf1f40', 1700006459, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf7545d86210f386abd9302bbf', 'null', '01a2cfbfa1a20065150565f018666653', 1700006459, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf75635972fc4fc7e0d87ea61d', 'null', '01a2cfbfa1ada852748bffe94966d999', 1700006459, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf757fef4b4556e65cfccac34b', 'null', '01a2cfbfa1bfeb81559d9859d0e0cb96', 1700006459, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf75968e31a8eb27bba6a5e5a4', 'null', '01a2cfbfa1e0f6d9edac51e6f6261c5d', 1700006459, '01a2cfbf75968e31a8eb27bba6a5e5a4');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf76094c0d3a6676bec17b20dd', 'null', '01a2cfbfa1bbea8713b236ca1db8c186', 1700006459, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf77d624cc7f38eaf674000000', 'null', '01a2cfbfa1b9630258d164d2dbebcdce', 1700006459, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf70f0537663e70a09c44f39dc', 'null', '01a2cfbfa1335b0b20d104c79d40a546', 1700006459, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf71566b1d5cfff96221cdfa2d', 'null', '01a2cfbfa13c3d198035b12c779c1cb0', 1700006459, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf71cff81a069fed96d6290ba6', 'null', '01a2cfbfa14166d17c79a5dcb2274c2d', 1700006459, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf729312ca43d59e7db72c27e1', 'null', '01a2cfbfa14fed3f63478b3bfacd86d8', 1700006459, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf73c52b4dc9361a2aa5d17342', 'null', '01a2cfbfa15880fc10904c7d52f9daad', 1700006459, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf7427d06cfa81c5ca9a5e3eff', 'null', '01a2cfbfa1603e37ec8248cb33872794', 1700006459, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf74b34cee3e7357b093e77e25', 'null', '01a2cfbfa1623d3dd963dc2a79fd2bcf', 1700006459, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf74d99c85cf50f71b818effdc', 'null', '01a2cfbfa172cc36f76dfcd49596e49c', 1700006459, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf7515730e1733832547ecc71c', 'null', '01a2cfbfa17c0b9a65f9b52e640ef393', 1700006459, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf7527bee0b2847f88c821a5ef', 'null', '01a2cfbfa182643cb46e638583a81f18', 1700006459, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf7545d86210f386abd9302bbf', 'null', '01a2cfbfa1a2de74836dccd426ea6e85', 1700006459, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf75635972fc4fc7e0d87ea61d', 'null', '01a2cfbfa1aedb30c98b4dbb84d9fadb', 1700006459, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf757fef4b4556e65cfccac34b', 'null', '01a2cfbfa1bf5c1dfe7e79cb86bf9775', 1700006459, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf77d624cc7f38eaf674000000', 'null', '01a2cfbfa1b980d251d36cadd34f8212', 1700006459, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf70f0537663e70a09c44f39dc', 'null', '01a2cfbf70f0537663e70a09c44f39dc', 1700006400, '01a2cfbf70f0537663e70a09c44f39dc');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf71566b1d5cfff96221cdfa2d', 'null', '01a2cfbf71566b1d5cfff96221cdfa2d', 1700006400, '01a2cfbf71566b1d5cfff96221cdfa2d');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf71cff81a069fed96d6290ba6', 'null', '01a2cfbf71cff81a069fed96d6290ba6', 1700006400, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf729312ca43d59e7db72c27e1', 'null', '01a2cfbf729312ca43d59e7db72c27e1', 1700006400, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf73c52b4dc9361a2aa5d17342', 'null', '01a2cfbf73c52b4dc9361a2aa5d17342', 1700006400, '01a2cfbf73c52b4dc9361a2aa5d17342');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf7427d06cfa81c5ca9a5e3eff', 'null', '01a2cfbf7427d06cfa81c5ca9a5e3eff', 1700006400, '01a2cfbf7427d06cfa81c5ca9a5e3eff');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf74b34cee3e7357b093e77e25', 'null', '01a2cfbf74b34cee3e7357b093e77e25', 1700006400, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf74d99c85cf50f71b818effdc', 'null', '01a2cfbf74d99c85cf50f71b818effdc', 1700006400, '01a2cfbf74d99c85cf50f71b818effdc');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf7515730e1733832547ecc71c', 'null', '01a2cfbf7515730e1733832547ecc71c', 1700006400, '01a2cfbf7515730e1733832547ecc71c');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf7527bee0b2847f88c821a5ef', 'null', '01a2cfbf7527bee0b2847f88c821a5ef', 1700006400, '01a2cfbf7527bee0b2847f88c821a5ef');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf7545d86210f386abd9302bbf', 'null', '01a2cfbf7545d86210f386abd9302bbf', 1700006400, '01a2cfbf7545d86210f386abd9302bbf');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf75635972fc4fc7e0d87ea61d', 'null', '01a2cfbf75635972fc4fc7e0d87ea61d', 1700006400, '01a2cfbf75635972fc4fc7e0d87ea61d');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf757fef4b4556e65cfccac34b', 'null', '01a2cfbf757fef4b4556e65cfccac34b', 1700006400, '01a2cfbf757fef4b4556e65cfccac34b');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf75968e31a8eb27bba6a5e5a4', 'null', '01a2cfbf75968e31a8eb27bba6a5e5a4', 1700006400, '01a2cfbf75968e31a8eb27bba6a5e5a4');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf76094c0d3a6676bec17b20dd', 'null', '01a2cfbf76094c0d3a6676bec17b20dd', 1700006400, '01a2cfbf76094c0d3a6676bec17b20dd');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf77d624cc7f38eaf674000000', 'null', '01a2cfbf77d624cc7f38eaf674000000', 1700006400, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf71cff81a069fed96d6290ba6/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "sleep ''first'': it was a step in an earlier run; if a deploy has changed this on purpose, call job.changed(''first'') at the top of the workflow, and otherwise read what it depends on in a step", "ends_with_deploy": true}}', '01a2cfbfa14178f353a604794dfc887d', 3276806399, '01a2cfbf71cff81a069fed96d6290ba6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf729312ca43d59e7db72c27e1/mismatches', '{"first": "its arguments differ from those of an earlier run, so its saved value may belong to other work"}', '01a2cfbfa14a1c55aaffd40fae9677f4', 3276806399, '01a2cfbf729312ca43d59e7db72c27e1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74b34cee3e7357b093e77e25/mismatches', '{"0": "its arguments differ from those of an earlier run, so its saved value may belong to other work"}', '01a2cfbfa1629600a92eedc54a5aa8c2', 3276806399, '01a2cfbf74b34cee3e7357b093e77e25');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf77d624cc7f38eaf674000000/wait', '{"run": [1700006390, 0], "stored": true, "since": 1700006399, "until": 4853606399, "for": [], "signals": [], "children": {}, "version": "c5572a6998d65559", "retries": 0, "holder": "process-01a2cfbf7013961857a45fb8946bc1b8@0", "held": {"reason": "step ''renamed'': it makes the same call as the saved ''first'', and would repeat its work; if a deploy has renamed that, give it its old name again, choosing the name by job.id if other jobs have saved the new one; if the call is meant to run twice, call job.changed(''renamed'', ''first'') at the top of the workflow", "ends_with_deploy": true}}', '01a2cfbfa1baf25e35ce3874e54fc94a', 3276806399, '01a2cfbf77d624cc7f38eaf674000000');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da729f24e46e8b2863de65c2a5789e07/c5572a6998d65559/01a2cfbf7015fee73083332f17362f26', 'null', '01a2cfbfa204a3c308cb88376b082b9e', 1700006460, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-da729f24e46e8b2863de65c2a5789e07/process-01a2cfbf7013961857a45fb8946bc1b8@0/01a2cfbf7015fee73083332f17362f26', 'null', '01a2cfbfa2041ec22b59698994980763', 1700006460, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('held/da729f24e46e8b2863de65c2a5789e07/01a2cfbf7015fee73083332f17362f26', 'null', '01a2cfbf7015fee73083332f17362f26', 1700006401, '01a2cfbf7015fee73083332f17362f26');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2cfbf74d99c85cf50f71b818effdc/01a2cfbfa4c9d60ad89908314d7bdd61@4853606399', 'null', '01a2cfbfa4c9d60ad89908314d7bdd61', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfbf74d99c85cf50f71b818effdc/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798781773.0013707, "dead": false, "value": "öld"}', '01a2cfbfa4a4a64287ccdc39a96ff885', 1700006460, '01a2cfbf74d99c85cf50f71b818effdc');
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
