"""The dashboard's screen for usage and billing: page_billing.py LINK. See e2e/tests/billing/long/billing-page.sh."""

import sys

from browser import Browser


def visit(page: Browser) -> None:
    page.driver.get(sys.argv[1])
    page.sees("Account farm-a has run dry")
    page.go("#/billing")
    page.sees("up to final block", "Dry, refuses workloads", "Funded", "50.000")
    page.choose("Rows", "By owner")
    page.until("the owners' rows", lambda: page.value("document.querySelectorAll('[data-title=Net]').length") == 2)
    page.look("billing")
    page.device(390, 844, "dark")
    page.look("billing-phone")
    page.finish()


if __name__ == "__main__":
    browser = Browser()
    try:
        visit(browser)
    finally:
        browser.driver.quit()
