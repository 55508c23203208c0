"""The example programs and the tutorial of a consumer group run as written, and print what their pages show."""

import pathlib
import re
import shlex
import subprocess
import sys

import pytest

import suites
from java_programs import OPTIONS
from martlet_server import ROOT
from test_manual import commands, shell  # noqa: F401

EXAMPLES = "getting-started/languages.md"
TUTORIAL = "getting-started/consumer-groups.md"

def unpack(name, *arguments):
    """Unpacks Debian packages that `make test` does not install, and returns their directory."""
    tree = ROOT / ".build/toolchains" / name
    subprocess.run([ROOT / "scripts/unpack-packages", tree, *arguments], check=True)
    return tree

def python_setup():
    return f'PATH={shlex.quote(str(pathlib.Path(sys.executable).parent))}:"$PATH"'

def java_setup():
    jars = shlex.quote(str(ROOT / ".build/java"))
    # The installed jars replace Maven's download, so the page must name their version.
    [version] = re.findall(r"kafka-clients</artifactId>\s*<version>(.*)</version>", commands(EXAMPLES, "xml"))
    assert (ROOT / f".build/java/kafka-clients-{version}.jar").exists()
    return f"mvn() {{ ln -s {jars} libs; }}; export JAVA_TOOL_OPTIONS='{' '.join(OPTIONS)}'"

def c_setup():
    tree = unpack("c", "--omit", ".*-dev", "librdkafka-dev", "librdkafka1")
    headers, libraries = (shlex.quote(str(path)) for path in [tree / "usr/include", suites.libraries(tree)])
    return f"export CPATH={headers} LIBRARY_PATH={libraries} LD_LIBRARY_PATH={libraries}"

def go_setup():
    tree = unpack(
        "go", "--own", "golang-.*", "--omit", ".*",
        "golang-go", "golang-github-confluentinc-confluent-kafka-go-dev")
    go, path = (shlex.quote(str(tree / part)) for part in ["usr/lib/go/bin", "usr/share/gocode"])
    # pkg-config does not know the unpacked librdkafka, which the variables of `c_setup` locate.
    # Debian's package replaces the download. It predates modules, and has no version in its import path.
    return f"""{c_setup()}
        sed -i s,/v2/,/, *.go
        go() {{ [[ $1 == mod || $1 == get ]] || command go "$@"; }}
        export PATH={go}:"$PATH" GO111MODULE=off GOPATH={path} GOCACHE="$PWD/go-cache"
        export PKG_CONFIG=true CGO_LDFLAGS=-lrdkafka"""

@pytest.mark.parametrize(("language", "setup"), [
    pytest.param("Python", python_setup, id="python"),
    pytest.param("Java", java_setup, id="java"),
    pytest.param("Go", go_setup, id="go", marks=pytest.mark.slow),
    pytest.param("C", c_setup, id="c", marks=pytest.mark.slow),
])
def test_the_examples_produce_consume_and_commit(shell, tmp_path, language, setup):  # noqa: F811
    section = (ROOT / "docs" / EXAMPLES).read_text().split(f"\n## {language}\n")[1].split("\n## ")[0]
    programs = re.findall(r"this as `([\w.]+)`:\n\n```\w+\n(.*?)```", section, re.S)
    assert len(programs) == 2
    for name, source in programs:
        (tmp_path / name).write_text(source)
    [steps] = re.findall(r"```sh\n(.*?)```", section, re.S)
    output = shell(f"""
        {setup()}
        martlet server --override group.initial.rebalance.delay.ms=0 > node.log 2>&1 &
        until grep -qs "is ready" node.log; do sleep 0.1; done
        {steps}
        martlet consumer-groups --bootstrap-server localhost:9092 --describe --group billing""", seconds=300)
    assert commands(EXAMPLES, "text") in output, output
    assert re.search(r"^billing +orders +0 +3 +3 +0 ", output, re.M), output

def test_the_tutorial_of_a_consumer_group(shell):  # noqa: F811
    def lines(text):
        """Ignores the width of columns and the random part of the members' IDs."""
        text = re.sub(r"-[0-9a-f-]{36}", "", text)
        return {" ".join(line.split()) for line in text.splitlines()}

    output = shell(commands(TUTORIAL))
    assert lines(commands(TUTORIAL, "text")) <= lines(output), output
