"""The dashboard's view of a DNSZone: page_extdns.py LINK. e2e/tests/network/long/extdns-records.sh creates the objects."""

import sys

from browser import Browser


def visit(page: Browser) -> None:
    page.driver.get(sys.argv[1])
    page.sees("Overview")
    page.click("DNS zones")
    page.sees("cluster.shop.test", "Degraded")
    page.click("shop")
    page.sees("10.99.0.254, port 53", "*.apps.shop.test", "2001:db8::10", "NotOwned", "node1")
    page.look("dns-zone")
    page.device(390, 844, "dark")
    page.look("dns-zone-phone")
    page.finish()


if __name__ == "__main__":
    browser = Browser()
    try:
        visit(browser)
    finally:
        browser.driver.quit()
