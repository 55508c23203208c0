"""Runs git in a test's own repository, whatever the user has configured."""

import pathlib
import subprocess


def git(directory: pathlib.Path, *arguments: str) -> str:
    identity = ["-c", "user.name=Test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
    return subprocess.run(
        ["git", *identity, *arguments], cwd=directory, check=True, capture_output=True, text=True).stdout
