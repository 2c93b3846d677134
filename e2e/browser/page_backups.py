"""The dashboard's screen for backups: page_backups.py LINK. e2e/tests/backup/long/partial-volumes.sh sets the stage.

It prints the command that the screen offers for a second claim.
"""

import sys

from browser import Browser


def visit(page: Browser) -> None:
    page.driver.get(sys.argv[1])
    page.sees("Overview")
    page.go("#/backups")
    page.sees("Up to date", "node node2 is unreachable", "shop/data-db-0", "backups do not include this volume")
    page.click("Back up now")
    page.sees("The backup of node1 is up to date.")
    page.look("backups")
    page.click("shop")
    page.sees("Namespace shop as of", "statefulsets.apps")
    page.field("Restore claim shop/data-db-0").click()
    page.sees("As a second claim")
    page.look("backups-restore")
    print(page.value("document.querySelectorAll('dialog pre')[1].textContent"))
    page.confirm("Close")
    page.device(390, 844, "dark")
    page.look("backups-phone")
    page.value(
        "Object.assign(arguments[0], {value: '2001-01-01T00:00'}).dispatchEvent(new Event('change'))",
        page.field("At an earlier time"),
    )
    page.sees("the oldest restore point")
    page.finish()


if __name__ == "__main__":
    browser = Browser()
    try:
        visit(browser)
    finally:
        browser.driver.quit()
