"""Independent readers of Iceberg tables: pyiceberg, DuckDB and Spark. All return Arrow tables.

The first two belong to the suite `tables`, and `make .build/spark` installs the third. pyiceberg can be imported only
after `use_pyiceberg`, and so not at the top of a test file.
"""

import os
import pathlib
import subprocess
import sys
from typing import Any

import suites
from martlet_server import ROOT

DUCKDB = "duckdb_cli/duckdb"


def use_pyiceberg() -> None:
    folder = str(suites.tree("tables"))
    if folder not in sys.path:
        sys.path.append(folder)


def rest_catalog(uri: str, **properties: str) -> Any:
    """Returns pyiceberg's client of a REST catalog."""
    use_pyiceberg()
    from pyiceberg.catalog.rest import RestCatalog  # type: ignore[import-not-found]

    return RestCatalog("m", uri=uri, **properties)


class DuckDB:
    """A session of DuckDB's command, which finds its extensions without a network."""

    def __init__(self, folder: pathlib.Path) -> None:
        home = suites.tree("tables")
        self.result = folder / f"duckdb-{id(self)}.parquet"
        self.process = subprocess.Popen(
            [home / DUCKDB, "-no-init", "-batch", "-list", "-noheader"], env=os.environ | {"HOME": str(home)},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
            errors="replace", cwd=folder)
        self.run("SET autoinstall_known_extensions = false; SET threads = 1; SET TimeZone = 'UTC'; LOAD iceberg")

    def attach(self, uri: str, options: str = "AUTHORIZATION_TYPE 'none'") -> "DuckDB":
        """Attaches a REST catalog as `m`."""
        self.run(f"ATTACH '' AS m (TYPE iceberg, ENDPOINT '{uri}', {options})")
        return self

    def run(self, statements: str) -> str:
        """Returns the output, with `|` between columns. Fails if it reports an error."""
        assert self.process.stdin and self.process.stdout
        print(f"{statements};\n.print END", file=self.process.stdin, flush=True)
        output = ""
        while (line := self.process.stdout.readline()) != "END\n":
            assert line, f"DuckDB has ended after {statements}:\n{output}"
            output += line
        assert "Error: " not in output, f"{statements}:\n{output}"
        return output

    def query(self, query: str) -> Any:
        import pyarrow.parquet  # type: ignore[import-untyped]

        self.run(f"COPY ({query}) TO '{self.result}' (COMPRESSION uncompressed, DICTIONARY_SIZE_LIMIT 0)")
        return pyarrow.parquet.ParquetFile(self.result).read()

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


class Spark:
    """A local session of Spark with a REST catalog as `m`. A process can have only one at a time."""

    def __init__(self, folder: pathlib.Path, uri: str, **properties: str) -> None:
        home = ROOT / ".build/spark"
        assert home.exists(), "Spark is not installed: run `make .build/spark`"
        sys.path.append(str(home))
        os.environ.update(SPARK_HOME=str(home / "pyspark"), SPARK_LOCAL_IP="127.0.0.1", PYSPARK_PYTHON=sys.executable)
        from pyspark.sql import SparkSession  # type: ignore[import-not-found]

        catalog = {"type": "rest", "uri": uri, "cache-enabled": "false"} | properties
        jar = next(home.glob("snowpark_connect_deps_iceberg/jars/iceberg-spark-runtime-3.5_2.12-*.jar"))
        settings = {
            "driver.extraClassPath": jar, "local.dir": folder,
            "sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
            "sql.catalog.m": "org.apache.iceberg.spark.SparkCatalog", "sql.warehouse.dir": folder / "spark",
            "sql.session.timeZone": "UTC", "sql.caseSensitive": "true", "driver.memory": "2g", "log.level": "ERROR",
            "ui.enabled": "false", "ui.showConsoleProgress": "false", "sql.shuffle.partitions": 1,
            # The queries are many and small, so compiling them costs more than it saves.
            "sql.codegen.wholeStage": "false", "sql.codegen.factoryMode": "NO_CODEGEN", "sql.adaptive.enabled": "false",
            "driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        } | {f"sql.catalog.m.{key}": value for key, value in catalog.items()}
        builder = SparkSession.builder.master("local[1]")
        for key, value in settings.items():
            builder = builder.config(f"spark.{key}", str(value))
        self.session = builder.getOrCreate()

    def query(self, query: str) -> Any:
        import pyarrow

        # Python's own types would lose the microseconds and the range of timestamps.
        batches = self.session.sql(query)._collect_as_arrow()
        return pyarrow.Table.from_batches(batches) if batches else pyarrow.table({})

    def close(self) -> None:
        self.session.stop()
