"""The programs of tests-clients/java."""

import fcntl
import hashlib
import pathlib
import shutil
import subprocess
import zipfile

from suites import ROOT

FOLDER = ROOT / ".build/java-programs"
# The programs run for seconds, so start-up time matters more than peak speed.
OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]


class Java:
    """Runs the programs. They are compiled once, for all workers and for later test runs."""

    def __init__(self) -> None:
        sources = sorted((ROOT / "tests-clients/java").glob("*.java"))
        jars = sorted((ROOT / ".build/java").glob("*.jar"))
        self.path = ":".join(map(str, [FOLDER / "programs.jar", *jars]))
        inputs = [(path, path.stat().st_mtime_ns) for path in [*sources, *jars]]
        stamp = FOLDER / hashlib.sha256(repr(inputs).encode()).hexdigest()
        with open(FOLDER.with_suffix(".lock"), "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not stamp.exists():
                shutil.rmtree(FOLDER, ignore_errors=True)
                self._compile(sources)
                self._archive(next(jar for jar in jars if jar.name.startswith("kafka-clients")))
                stamp.touch()

    def _compile(self, sources: list[pathlib.Path]) -> None:
        classes = FOLDER / "classes"
        classes.mkdir(parents=True)
        flags = [f"-J{option}" for option in OPTIONS]
        subprocess.run(["javac", *flags, "-cp", self.path, "-d", classes, *sources], check=True)
        with zipfile.ZipFile(FOLDER / "programs.jar", "w") as programs:
            for path in classes.rglob("*.class"):
                programs.write(path, path.relative_to(classes))

    def _archive(self, client: pathlib.Path) -> None:
        """Writes a class-data archive, so that a JVM need not parse and verify the client."""
        home = pathlib.Path(shutil.which("java") or "java").resolve().parent.parent
        with zipfile.ZipFile(client) as jar:
            names = [name[:-6] for name in jar.namelist() if name.endswith(".class")]
        listed = FOLDER / "classes.txt"
        own = home / "lib/classlist"
        listed.write_text((own.read_text() if own.exists() else "") + "\n".join(names) + "\n")
        # If this fails, -Xshare:auto runs the programs without the archive.
        subprocess.run(
            [*self._java(), "-Xshare:dump", f"-XX:SharedClassListFile={listed}"],
            capture_output=True,
            check=False,
        )

    def _java(self) -> list[str]:
        return ["java", *OPTIONS, f"-XX:SharedArchiveFile={FOLDER}/classes.jsa", "-cp", self.path]

    def command(self, program: str) -> list[str]:
        quiet = ["-Xlog:disable", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
        return [*self._java(), "-Xshare:auto", *quiet, program]

    def __call__(self, program: str, *arguments: object, timeout: float = 120) -> str:
        """Runs a program to its end and returns its output."""
        command = [*self.command(program), *map(str, arguments)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=timeout, check=False)
        assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-4000:]
        return done.stdout
