"""Chromium for the tests of the page. It finds things as a user does: by their words and labels."""

import os
import shutil
import subprocess
from collections.abc import Callable
from typing import Any

from selenium import webdriver
from selenium.common.exceptions import TimeoutException, WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.support.wait import WebDriverWait

FLAGS = (
    "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update "
    "--disable-sync --disable-dev-shm-usage --no-proxy-server"
)
PATIENCE_S = 90
CONTROLS = {"button", "link", "textbox", "searchbox", "combobox", "checkbox", "spinbutton"}


def kubectl(*words: str) -> str:
    return subprocess.check_output([os.environ["KUBECTL"], "-n", os.environ["NS"], *words], text=True).strip()


class Browser:
    def __init__(self) -> None:
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium-headless-shell")  # starts much faster than the whole
        options.accept_insecure_certs = True
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        for flag in FLAGS.split() + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        self.device(1200, 760)

    def device(self, width: int, height: int, scheme: str = "light") -> None:
        metrics = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        features = [{"name": "prefers-color-scheme", "value": scheme}]
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})

    def value(self, expression: str, *arguments: Any) -> Any:
        return self.driver.execute_script(f"return {expression}", *arguments)

    def text(self) -> str:
        return str(self.value("document.body.innerText"))

    def until(self, what: str, condition: Callable[[], Any]) -> Any:
        try:
            return WebDriverWait(self.driver, PATIENCE_S, 0.1, [WebDriverException]).until(lambda _: condition())
        except TimeoutException:
            log = self.driver.get_log("browser")
            raise AssertionError(f"not in time: {what}\n{self.text()[:3000]}\n{log}") from None

    def sees(self, *texts: str) -> None:
        self.until(str(texts), lambda: all(text in self.text() for text in texts))

    def go(self, place: str) -> None:
        self.value("location.hash = arguments[0]", place)

    def field(self, label: str) -> Any:
        path = f'//*[@aria-label="{label}"] | //label[normalize-space(text())="{label}"]/*'
        return self.until(label, lambda: self.driver.find_element("xpath", path))

    def fill(self, label: str, text: str) -> None:
        script = "Object.assign(arguments[0], {value: arguments[1]}).dispatchEvent(new Event('input'))"
        self.value(script, self.field(label), text)

    def click(self, words: str, beside: str = "") -> None:
        row = f'//li[contains(., "{beside}")]' if beside else ""
        path = f'{row}//*[self::a or self::button][normalize-space()="{words}"]'
        self.until(words, lambda: self.driver.find_element("xpath", path).click() or True)

    def confirm(self, words: str) -> None:
        """Clicks a button of the open dialog."""
        path = f'//dialog//button[normalize-space()="{words}"][not(@disabled)]'
        self.until(words, lambda: self.driver.find_element("xpath", path).click() or True)

    def press(self, keys: str) -> None:
        webdriver.ActionChains(self.driver).send_keys(keys).perform()

    def look(self, name: str) -> None:
        """Nothing is wider than the window, and each control has a name. $SCREENSHOTS is a folder for pictures."""
        if folder := os.environ.get("SCREENSHOTS"):
            self.driver.save_screenshot(f"{folder}/{name}.png")
        assert self.value("document.documentElement.scrollWidth <= innerWidth"), f"{name} is too wide"
        for node in self.driver.execute_cdp_cmd("Accessibility.getFullAXTree", {})["nodes"]:
            assert node["ignored"] or node["role"]["value"] not in CONTROLS or node["name"]["value"], node

    def finish(self) -> None:
        """No script has failed, and the page has kept its own policy."""
        faults = [entry for entry in self.driver.get_log("browser") if entry["source"] != "network"]
        assert not faults, faults
