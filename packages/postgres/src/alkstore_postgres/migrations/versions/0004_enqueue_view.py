"""Add the view through which any SQL client can enqueue a task.

Its trigger stores what `App.send` stores for a task whose options it does not know, and the first
worker to claim the job applies them. It sends no NOTIFY, because SQL cannot compute a queue's
channel. Workers find the job with their poll for lost notifications.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_postgres.migrations._grants import table_literal

if TYPE_CHECKING:
    from alembic.operations import Operations

revision = "0004"
down_revision = "0003"
branch_labels = None
depends_on = None

# The JSON columns are text, the only type to which json, jsonb and text can all be assigned.
_VIEW = """AS SELECT
    CAST(NULL AS text) AS task, CAST(NULL AS text) AS arguments, CAST(NULL AS text) AS queue,
    CAST(NULL AS bigint) AS priority, CAST(NULL AS timestamptz) AS run_at,
    CAST(NULL AS text) AS headers, CAST(NULL AS text) AS ref
WHERE false"""

# A view's trigger cannot fire in such a session, so the insert would succeed and store nothing.
# This default is NULL in other sessions, and fails with its text in the message in these.
_REJECT_REPLICA = """CAST(CASE current_setting('session_replication_role') WHEN 'replica'
    THEN 'alkstore: cannot enqueue while session_replication_role is replica' END AS integer)"""

# The body does not name its schema, so that the schema can be renamed.
_FUNCTION = r"""RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $alkstore$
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
END $alkstore$"""

# The function must run as the tables' owner, even if a superuser migrates. Then revoke what
# ALTER DEFAULT PRIVILEGES has granted.
_RESTRICT = """DO $alkstore$
DECLARE
    target regclass = {view};
    routine regprocedure = (SELECT tgfoid FROM pg_catalog.pg_trigger WHERE tgrelid = target);
    keeper regrole =
        (SELECT relowner FROM pg_catalog.pg_class WHERE oid = CAST({jobs} AS regclass));
    others text;
BEGIN
    EXECUTE concat('ALTER VIEW ', target, ' OWNER TO ', keeper);
    EXECUTE concat('ALTER FUNCTION ', routine, ' OWNER TO ', keeper);
    SELECT string_agg(DISTINCT concat(', ', CAST(grantee AS regrole)), '') INTO others
    FROM pg_catalog.pg_class AS c, pg_catalog.pg_proc AS p, aclexplode(relacl || proacl)
    WHERE c.oid = target AND p.oid = routine AND grantee <> 0 AND grantee <> keeper;
    EXECUTE concat('REVOKE ALL ON ', target, ' FROM PUBLIC', others);
    EXECUTE concat('REVOKE ALL ON FUNCTION ', routine, ' FROM PUBLIC', others);
END $alkstore$"""


def upgrade(operations: Operations, schema: str) -> None:
    """Create the view and its trigger. This takes no lock on the tables that workers use."""
    name = '"' + schema.replace('"', '""').replace(":", r"\:") + '".__alkstore_enqueue'
    operations.execute(f"CREATE VIEW {name} {_VIEW}")
    operations.execute(f"ALTER VIEW {name} ALTER ref SET DEFAULT {_REJECT_REPLICA}")
    operations.execute(f"CREATE FUNCTION {name}() {_FUNCTION}")
    operations.execute(
        f"CREATE TRIGGER __alkstore_enqueue INSTEAD OF INSERT ON {name} FOR EACH ROW "
        f"EXECUTE FUNCTION {name}()"
    )
    view, jobs = (table_literal(schema, f"__alkstore_{each}") for each in ("enqueue", "jobs"))
    operations.execute(_RESTRICT.format(view=view, jobs=jobs))
    # RETURNING needs this privilege. It reveals nothing, because the view has no rows.
    operations.execute(f"GRANT SELECT ON {name} TO PUBLIC")
