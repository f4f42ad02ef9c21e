"""Files and PostgreSQL."""

import json
import pathlib
import runpy
import shutil
import zipfile
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import pytest
from goldenrows import COLUMNS, GOLDEN, Golden
from jobs import Order, collect, directory, environment, execute, lines, rows, sql, table_sink, unique

import holdfast as hf
from holdfast.engine.job import bounded


def test_first_job(monkeypatch):
    here = shutil.copytree(pathlib.Path(__file__).parents[2] / "examples/first_job", directory() / "job")
    monkeypatch.chdir(here)
    monkeypatch.setenv("HOLDFAST_JOB_NAME", unique())
    subject = runpy.run_path("job.py")
    subject["env"].execute()  # a second run adds nothing
    assert sorted(lines(here / "totals")) == [
        "2026-03-02,ada,19.75", "2026-03-02,grace,59.99", "2026-03-03,ada,5.00", "2026-03-03,linus,3.10", "day,customer,total",
    ]


@pytest.mark.parametrize("kind", [Golden, None])
@pytest.mark.parametrize("format_", [hf.Csv, hf.Parquet], ids=["csv", "parquet"])
def test_golden_rows_come_back(format_, kind):
    properties = {} if kind else {"text-as-bytes": "base64"}  # rows without a type hold their bytes as text
    between = format_(COLUMNS, properties=properties)
    path = directory(golden="\n".join(map(json.dumps, GOLDEN["rows"])))
    for read, write in (hf.Json(), between), (format_(COLUMNS), hf.Json(COLUMNS, properties=properties)):
        env = environment()
        env.from_source(hf.FileSource(path, read), kind).sink_to(hf.FileSink(path := directory(), write))
        execute(env)
    assert rows(path) == GOLDEN["rows"]


def test_class_converts_a_spreadsheet():
    path = directory(orders="\ufeffAmount;Customer;Note;Other\r\n12,50;007;;x\r\n1,25;;late;y\r\n")
    found = collect(environment().from_source(hf.FileSource(path, hf.Csv()), Order))
    assert found == [Order("007", Decimal("12.50")), Order("", Decimal("1.25"), note="late")]


def days_of(stream):
    return sorted(collect(stream.window_all(DAYS).count(lambda window, count: (window.start_time.day, count))))


def test_time_from_several_columns_of_a_zip_file():
    path = directory()
    with zipfile.ZipFile(path / "rows.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("rows.csv", "year,month,day,hour\n2013,1,2,23\n2013,1,1,0\n2013,1,2,0\n")
    source = hf.FileSource(path, hf.Csv(time_zone="Asia/Tokyo"), event_time=["year", "month", "day", "hour"])
    assert days_of(environment().from_source(source)) == [(1, 1), (2, 2)]


def test_no_row_of_a_file_is_late_without_watermarks():
    day = 86_400_000
    source = hf.FileSource(directory(rows="\n".join(str(day * (9 - i // 20_000)) for i in range(40_000))), hf.Text())
    strategy = hf.WatermarkStrategy.no_watermarks().with_timestamp_assigner(lambda line: int(line))
    assert days_of(environment().from_source(source).assign_timestamps_and_watermarks(strategy)) == [(9, 20_000), (10, 20_000)]


def test_a_path_from_which_nothing_was_read_can_be_corrected():
    wrong, right, out, name = directory(rows="PAR1\x15"), directory(rows="id\n1\n"), directory(), unique()

    def run(path):
        env = environment()
        env.from_source(hf.FileSource(path, hf.Csv())).sink_to(hf.FileSink(out, hf.Json()))
        env.execute(name)

    with pytest.raises(hf.HoldfastError, match="it is a Parquet file") as failure:
        run(wrong)
    assert "OFFSET" not in str(failure.value)
    run(right)
    assert rows(out) == [{"id": "1"}]


def timed_rows(env, *fields):
    """Returns a stream with a row for each field. All rows have the same time."""
    text = "\n".join(json.dumps({"id": i, "at": "2026-03-02T09:00:00Z"} | field) for i, field in enumerate(fields))
    return env.from_source(hf.FileSource(directory(rows=text), hf.Json(), event_time="at"))


DAYS = hf.TumblingEventTimeWindows.of(timedelta(days=1), time_zone="Asia/Tokyo")


def test_top_sorts_missing_fields_and_nulls_last():
    source = timed_rows(environment(), {}, {"price": 2.5}, {"price": None}, {"price": 10})
    found = collect(source.window_all(DAYS).top(3, hf.descending("price"), hf.descending("id")))
    assert [(ranked.rank, ranked.value["id"]) for ranked in found] == [(1, 3), (2, 1), (3, 2)]
    assert found[0].window.start_time.isoformat() == "2026-03-02T00:00:00+09:00"


def test_top_names_a_field_of_mixed_types_or_skips_its_record():
    def best(env):
        return timed_rows(env, {"price": 5}, {"price": "7"}, {"price": 6}).window_all(DAYS).top(3, hf.descending("price"))

    with pytest.raises(hf.HoldfastError, match='the number "5" in one value and the string "7" in another'):
        collect(best(environment()))
    env = environment()
    env.on_record_error(hf.skip())
    assert [ranked.value["price"] for ranked in collect(best(env))] == [6, 5]


def test_distinct_takes_a_union_with_keys_of_any_type_and_dead_letters():
    env, out, letters = environment().set_parallelism(2), directory(), directory()
    env.on_record_error(hf.dead_letter(hf.FileSink(letters, hf.Json())))
    both = timed_rows(env, {"n": 1}, {"n": 2}, {}).union(timed_rows(env, {"n": 1}, {"n": 3}))
    both.key_by(lambda row: (row["n"], "x")).distinct(1000).map(lambda row: {"n": row["n"]}).sink_to(hf.FileSink(out, hf.Json()))
    execute(env)
    assert sorted(row["n"] for row in rows(out)) == [1, 2, 3]
    assert len(rows(letters)) == 1


def test_text():
    env, out = environment(), directory()
    env.from_source(hf.FileSource(directory(text='é "b"\nc\n'), hf.Text())).map(str.upper).sink_to(hf.FileSink(out, hf.Text()))
    execute(env)
    assert lines(out) == ['É "B"', "C"]


@pytest.mark.parametrize(("format", "text"), [
    (hf.Csv(), "customer,amount\nann,%s\n"), (hf.Json(), '\n{"customer": "ann", "amount": "%s"}\n'),
], ids=["csv", "json"])
def test_bad_line_ends_the_program_until_it_is_corrected(format, text):
    path, name = directory(orders=text % "much"), unique()
    with pytest.raises(hf.StatusError, match="orders line 2.*amount") as raised:
        collect(environment().from_source(hf.FileSource(path, format), Order), name)
    assert raised.value.code == hf.EXIT_REFUSED
    (path / "orders").write_text(text % "7")
    assert collect(environment().from_source(hf.FileSource(path, format), Order), name) == [Order("ann", Decimal(7))]


def test_dead_letters_of_each_chain_go_to_files():
    env, letters, path = environment().set_parallelism(2), directory(), directory(orders="customer,amount\nann,much\nbob,0\ncy,4\n")
    env.on_record_error(hf.dead_letter(hf.FileSink(letters, hf.Json())))
    orders = env.from_source(hf.FileSource(path, hf.Csv()), Order)
    assert collect(orders.key_by(lambda order: order.customer).map(lambda order: 1 / order.amount, "invert")) == [Decimal("0.25")]
    unread, failed = sorted(rows(letters), key=lambda letter: letter["offset"])
    assert (unread["topic"], unread["offset"], unread["value"].strip()) == (f"file://{path}/orders", 2, "ann,much")
    assert (failed["offset"], failed["operator"], json.loads(failed["value"])["customer"]) == (3, "invert", "bob")


@pytest.mark.parametrize("after_map", [False, True])
def test_assigner_closes_the_windows_of_a_watched_source(after_map):
    env, found = environment().enable_strict_time().enable_checkpointing(50), []
    path = directory(orders="customer,amount,at\nann,1,10\nann,1,990\nann,much,0\nann,1,1500\nann,1,2050\n")
    env.on_record_error(hf.skip())
    orders = env.from_source(hf.FileSource(path, hf.Csv(), watch="50 ms"), Order)
    orders = orders.filter(lambda order: order.amount).map(lambda order: order.at) if after_map else orders
    strategy = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(milliseconds=100))
    timed = orders.assign_timestamps_and_watermarks(strategy.with_timestamp_assigner(lambda value: value if after_map else value.at))
    counts = timed.key_by(lambda _: "").window(hf.TumblingEventTimeWindows.of(1000)).count(lambda _, window, n: (window.start, n))
    counts.sink_committed(lambda batch: (found.extend(batch.values), env.stop()))
    with pytest.raises(hf.StoppedError):
        execute(env)
    assert found == [(0, 2)]


def test_event_time_names_the_partition_even_before_1970():
    env, out = environment(), directory()
    source = hf.FileSource(directory(orders='{"at": "1969-07-20T20:17:00Z"}'), hf.Json(), event_time="at")
    env.from_source(source).sink_to(hf.FileSink(out, hf.Json(), partition_by="date()"))
    execute(env)
    assert rows(out / "date=1969-07-20") == [{"at": "1969-07-20T20:17:00Z"}]


def test_file_is_the_table_of_a_join():
    env = environment()
    table = env.from_source(hf.FileSource(directory(users="id,name\na,Ann\n"), hf.Csv())).map(lambda row: (row["id"], row["name"]))
    joined = env.from_collection(["a", "b"]).key_by(str).join_table(table, lambda key, name: (key, name), how="left")
    assert sorted(collect(joined)) == [("a", "Ann"), ("b", None)]


def test_a_repeated_key_of_a_table_is_noticed(caplog):
    env = environment()
    users = directory(users="id,name\na,Ann\na,Ada\n")
    table = env.from_source(hf.FileSource(users, hf.Csv())).map(lambda row: (row["id"], row["name"]))
    assert collect(env.from_collection(["a"]).key_by(str).join_table(table, lambda key, name: name)) == ["Ada"]
    assert "several rows with the key 'a'" in caplog.text


def test_upserts_and_deletes():
    env, table, at = environment(), unique(), datetime(1970, 1, 1, 2, tzinfo=timezone(timedelta(hours=1)))
    sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n numeric DEFAULT 5, data bytea, at timestamptz, x float)")
    first = {"id": 1, "n": Decimal("1E+2"), "data": b"\0\xff", "at": at, "x": float("nan")}
    values = [first, {"id": 2}, {"id": 3}, {"id": 1, "n": hf.ABSENT}, hf.Delete({"id": 3})]
    env.from_collection(values).sink_to(table_sink(table, key="id"))
    execute(env)
    assert sql(f"SELECT id, n, data, extract(epoch FROM at)::int, x FROM {table} ORDER BY id") == [r"1|100|\x00ff|3600|NaN", "2|5|||"]


def test_output_waits_for_a_missing_column(monkeypatch):
    monkeypatch.setattr(bounded, "STUCK_AFTER", 0)
    env, table = environment(), unique()
    sql(f"CREATE TABLE {table} (id int)")
    env.from_collection([{"id": 1, "colour": "red"}]).sink_to(table_sink(table))
    with pytest.raises(hf.StatusError, match="cannot write its output.*colour") as raised:
        execute(env, table)
    assert raised.value.code == hf.EXIT_REFUSED
    monkeypatch.undo()
    sql(f"ALTER TABLE {table} ADD colour text")
    execute(env, table)
    assert sql(f"SELECT * FROM {table}") == ["1|red"]
