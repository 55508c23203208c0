"""Debezium's connectors in its embedded engine: one JVM for any number of runs."""

import fcntl
import hashlib
import json
import pathlib
import subprocess
from typing import Any

from java_programs import OPTIONS
from suites import ROOT

SOURCE = pathlib.Path(__file__).parents[1] / "databases/debezium/Engine.java"
LIBRARIES = f"{ROOT}/.build/java/connect/*:{ROOT}/.build/java/*"


def compiled() -> pathlib.Path:
    """Returns the directory with the program's classes, and compiles them if necessary."""
    classes = ROOT / ".build/debezium-engine" / hashlib.sha256(SOURCE.read_bytes()).hexdigest()[:16]
    classes.mkdir(parents=True, exist_ok=True)
    with open(classes / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (classes / "Engine.class").exists():
            flags = [f"-J{option}" for option in OPTIONS]
            subprocess.run(["javac", *flags, "-proc:none", "-cp", LIBRARIES, "-d", classes, SOURCE], check=True)
    return classes


class DebeziumEngine:
    """Runs one connector at a time. A connector that is started again under its name resumes from its offsets."""

    def __init__(self, directory: pathlib.Path, options: list[str] = OPTIONS) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory
        self.output = directory / "engine.out"
        # The number of records since the last start.
        self.count = 0
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                ["java", *options, "-Duser.timezone=UTC", "-Dfile.encoding=UTF-8", "-cp", f"{compiled()}:{LIBRARIES}",
                 "Engine"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=output, encoding="utf-8")

    def _call(self, command: dict[str, Any]) -> tuple[list[dict[str, Any]], str | None]:
        assert self.process.stdin and self.process.stdout
        print(json.dumps(command), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, f"the engine ended:\n{self.output.read_text()[-3000:]}"
        response = json.loads(line)
        self.count = response["count"]
        return response["records"], response["failure"]

    def start(self, name: str, config: dict[str, Any], discard: bool = False) -> list[dict[str, Any]]:
        """Starts a connector. With `discard`, its records are only counted."""
        defaults = {
            "name": name, "offset.storage.file.filename": str(self.directory / f"{name}.offsets"),
            "offset.flush.interval.ms": 0, "record.processing.threads": 1, "errors.max.retries": 0,
            "schema.history.internal": "io.debezium.storage.file.history.FileSchemaHistory",
            "schema.history.internal.file.filename": str(self.directory / f"{name}.history")}
        return self._call({"start": defaults | config} | ({"discard": True} if discard else {}))[0]

    def poll(self) -> list[dict[str, Any]]:
        """Returns the new records. Fails if the connector has failed."""
        records, failure = self._call({"poll": True})
        assert failure is None, f"Debezium failed: {failure}"
        return records

    def stop(self) -> list[dict[str, Any]]:
        """Stops the connector, and returns its remaining records."""
        return self._call({"stop": True})[0]

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()
