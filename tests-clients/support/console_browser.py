"""A `martlet gateway` on a free port and Chromium on its console, as a user has them."""

import pathlib
import shlex
import subprocess
import urllib.request

from axe_playwright_python.sync_playwright import Axe

import suites
from martlet_server import BINARY, ROOT, free_port, wait_for

# For people to look at.
SCREENSHOTS = ROOT / ".build/console"
PHONE = {"width": 390, "height": 844}
DESK = {"width": 1280, "height": 900}


class Gateway:
    """The gateway of a cluster; its output is in `output`."""

    def __init__(self, folder, bootstrap, *options):
        self.port = free_port()
        self.url = f"http://localhost:{self.port}"
        self.output = pathlib.Path(folder) / "gateway.out"
        command = [BINARY, "gateway", "--bootstrap-server", bootstrap, "--listener", self.url, *options]
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=folder)
        wait_for(self.answers, f"answer from {self.url}")

    def answers(self):
        assert self.process.poll() is None, f"the gateway ended:\n{self.output.read_text()}"
        try:
            return urllib.request.urlopen(f"{self.url}/console", timeout=5).status == 200
        except OSError:
            return False

    def stop(self):
        self.process.terminate()
        self.process.wait(30)


def launch(playwright):
    tree = suites.tree("browser")
    return playwright.chromium.launch(
        executable_path=tree / "usr/lib/chromium/chromium-headless-shell", args=["--no-sandbox"],
        env=suites.environment(tree) | {"FONTCONFIG_FILE": str(ROOT / "tests-clients/support/fonts.conf")})


class User:
    """Somebody at the console. What the browser's console calls an error fails the test."""

    def __init__(self, browser, gateway, **settings):
        settings = {"viewport": DESK, "color_scheme": "light"} | settings
        self.context = browser.new_context(**settings)
        self.context.set_default_timeout(60_000)
        self.gateway = gateway
        self.errors = []
        self.page = self.context.new_page()
        self.page.on("console", lambda line: line.type == "error" and self.errors.append(line.text))
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))

    def open(self, path, heading=None):
        self.page.goto(f"{self.gateway.url}/console/{path}")
        self.page.get_by_role("heading", level=1, name=heading).wait_for()
        return self.page

    def button(self, name, **how):
        self.page.get_by_role("button", name=name, **how).first.click()

    def fill(self, label, text):
        self.page.get_by_label(label, exact=True).first.fill(str(text))

    def choose(self, label, text):
        self.page.get_by_label(label, exact=True).first.select_option(text)

    def confirm(self, name):
        """Presses a dialog's button, and waits until it is done."""
        dialog = self.page.get_by_role("dialog")
        button = dialog.get_by_role("button", name=name, exact=True)
        # The trial waits until the button can be clicked. A click could still miss it, because the result
        # of validation while typing may move the button between the press and the release.
        button.click(trial=True)
        button.press("Enter")
        dialog.wait_for(state="detached")

    def rows(self, table):
        """The texts of a table's rows."""
        return self.page.get_by_role("table", name=table).locator("tbody tr:not(.space)").all_inner_texts()

    def run_shown_command(self, folder):
        """Does by the command line what the open dialog shows, and leaves the dialog."""
        text = self.page.get_by_label("Command", exact=True).inner_text()
        script = f"martlet() {{ {shlex.quote(str(BINARY))} \"$@\"; }}\nset -e -o pipefail\n{text}"
        done = subprocess.run(["bash", "-c", script], capture_output=True, text=True, timeout=60, cwd=folder)
        assert done.returncode == 0, f"{text}\n{done.stdout}{done.stderr}"
        self.page.keyboard.press("Escape")
        self.page.get_by_role("dialog").wait_for(state="detached")

    def check_access(self):
        """Names of controls, contrasts, structure: what axe finds wrong."""
        results = Axe().run(self.page)
        assert results.violations_count == 0, results.generate_report()

    def shoot(self, name):
        SCREENSHOTS.mkdir(parents=True, exist_ok=True)
        self.page.screenshot(path=SCREENSHOTS / f"{name}.png")

    def leave(self):
        self.context.close()
        assert self.errors == [], self.errors
