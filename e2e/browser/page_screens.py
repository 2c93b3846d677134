"""Scenes for page.py: graphs, Helm releases, upgrades, merges, and a restart of the node."""

import os
from pathlib import Path

from browser import Browser, kubectl
from selenium.webdriver import Keys

NS = os.environ["NS"]
MARKUP = "<img src=x onerror=alert(1)>"
# Axes and their labels are grey, so only a series has colour.
HAS_SERIES = """[...document.querySelectorAll('canvas')].slice(0, 2).filter(canvas => canvas.getContext('2d')
  .getImageData(0, 0, canvas.width, canvas.height).data.some((red, i, all) => i % 4 === 0 && all[i + 3] > 99 &&
    Math.abs(all[i + 1] - red) > 40)).length === 2"""
LARGEST_SCRIPT = "Math.max(...performance.getEntriesByType('resource').map(entry => entry.decodedBodySize))"


def look_everywhere(page: Browser, name: str) -> None:
    for suffix, device in (("-phone", (390, 1300, "dark")), ("", (1200, 1300))):
        page.device(*device)
        fit = "[...document.querySelectorAll('canvas')].every(c => Math.abs(c.width - c.parentNode.clientWidth) < 2)"
        page.until("resized plots", lambda fit=fit: page.value(fit))
        page.look(name + suffix)


def enter(page: Browser, words: str, role: str = "link") -> None:
    page.sees(words)
    page.tab_to(words, role)
    page.press(Keys.ENTER)


def column(page: Browser, title: str) -> list[str]:
    return list(page.value(f"[...document.querySelectorAll('td[data-title={title}]')].map(cell => cell.textContent)"))


def usage_in_lists(page: Browser) -> None:
    """As texts, the KiB of the idle pod would be more than the MiB of the busy one."""
    page.go("/pods")
    page.fill("Filter", NS)
    for title in ("Memory", "CPU"):
        for order in (["web", "idle", "lost"], ["lost", "idle", "web"]):
            page.click(title)
            page.until(f"{order} by {title}", lambda order=order: [name.split("-")[0] for name in column(page, "Name")] == order)
    assert column(page, "Memory")[-1].endswith(" MiB")
    look_everywhere(page, "pods-usage")
    page.go("/nodes")
    page.until("the node's usage", lambda: [text[-2:] for text in column(page, "Memory")] == ["iB"])


def recovery(page: Browser) -> None:
    for name, step, result in (("web", "Replace", "workloads are ready"), ("bare", "Keeps the change", "have not recovered")):
        page.go(f"/configmaps/{NS}/{name}/history")
        page.click("Undo", beside=f"typo-{name}")
        page.sees(step, f"it started with the changed ConfigMap {name}")
        page.confirm("Carry out")
        page.sees(result)


def graphs(page: Browser) -> None:
    page.sees("Memory", "Disk space")
    assert page.value(LARGEST_SCRIPT) < 100_000, "the plot library is loaded too early"
    page.go(f"/deployments.apps/{NS}/web/graphs")
    page.until("drawn series", lambda: page.value(HAS_SERIES))
    page.sees("system:admin created Deployment web", MARKUP, "Pods now")
    assert "unrelated" not in page.text()
    page.tab_to("Memory over time", "slider")
    for key, expected in ((Keys.HOME, "not measured at"), (Keys.END, "MiB at")):
        page.press(key)
        page.until(expected, lambda text=expected: text in page.value("document.activeElement.ariaValueText"))
    page.driver.find_element("css selector", ".overlay .badge").click()
    page.until("the marked change", lambda: MARKUP in page.value("document.activeElement.textContent"))
    look_everywhere(page, "graphs-short")
    enter(page, "Undo", "button")
    page.confirm("Carry out")
    page.sees("Undone.")
    assert kubectl("get", "configmap", "settings", "-o", "jsonpath={.data.note}") == ""
    usage_in_lists(page)


def graphs_tour(page: Browser) -> None:
    page.sees("Disk space", "No figures from node3: that needs katena 0.7.0")
    look_everywhere(page, "figures")
    enter(page, "Graphs")
    for span in ("24 h", "6 h", "5 min", "15 min"):
        enter(page, span, "button")
        page.until("the span", lambda span=span: ("Averages of 5 minutes" in page.text()) == ("h" in span))
        page.until("drawn series", lambda: page.value(HAS_SERIES))
        look_everywhere(page, f"graphs-{span.split()[0]}")
    pod = kubectl("get", "pods", "-l", "app=web", "-o", "jsonpath={.items[0].metadata.name}")
    page.go(f"/pods/{NS}/{pod}")
    page.sees("of 64 MiB", "of 100m")
    look_everywhere(page, "figures-pod")
    for place in ("nodes/-/node2", f"namespaces/-/{NS}", f"pods/{NS}/{pod}", f"deployments.apps/{NS}/web"):
        page.go(f"/{place}/graphs")
        page.until(place, lambda place=place: page.driver.title.startswith(place.split("/")[2] + " "))
        page.sees("scaled Deployment", "spec.replicas: 1 -> 2")
        page.until("drawn series", lambda: page.value(HAS_SERIES))
        look_everywhere(page, f"graphs-{place.split('/')[0]}")
    page.click("Upgrades")
    page.sees("0.6.0")

    page.go("/graphs")
    Path("partition").touch()
    page.sees("No figures from node2: unreachable")
    Path("restart").touch()
    page.until("the restart", Path("restarted").exists)
    page.driver.refresh()
    page.sees("The whole cluster", "system:admin")


def helm(page: Browser) -> None:
    page.sees("Overview")
    page.go(f"/helm/{NS}")
    page.sees("deployed", "demo 0.1.0", "is not a readable Helm release")
    look_everywhere(page, "helm")
    enter(page, "demo")
    page.sees("Upgrade complete", "Deployments", "Service", f"Welcome {MARKUP}")
    look_everywhere(page, "helm-release")
    enter(page, "Values")
    page.sees("colour: red", "colour: blue")
    look_everywhere(page, "helm-values")
    enter(page, "Revisions")
    page.sees("superseded", "Install complete")
    look_everywhere(page, "helm-revisions")
    enter(page, "Show changes", "button")
    page.sees("From revision 1 to 2", "{colour: blue}", "{colour: red}")
    look_everywhere(page, "helm-changes")
    page.press(Keys.ESCAPE)
    page.dialog_closed()
    enter(page, "Undo the last change", "button")
    page.confirm("Carry out")
    page.sees("Undone.")
    assert kubectl("get", "deployment", "demo", "-o", "jsonpath={.metadata.labels.colour}") == "blue"


def helm_chart(page: Browser) -> None:
    page.click("Helm releases")
    page.sees("HelmCharts", "Deployed", "embedded")
    look_everywhere(page, "helm-charts")
    page.click("managed")
    page.sees("The HelmChart managed manages this release", "Deployed from HelmChart")
    page.click("Upgrades")
    page.sees("member-1", "no action is needed")
    page.more("Merges")
    page.sees("No merges.")
    page.click("Sign out")
    page.until("a new page", lambda: page.driver.current_url.endswith("/ui/"))
    page.field("Or paste a token").send_keys(kubectl("create", "token", "guest") + Keys.ENTER)
    page.sees(f"In the namespace {NS}", "Graphs")
    for word in ("Upgrades", "Merges", "Disk space"):
        assert word not in page.text(), word
    page.go(f"/helm/{NS}/managed/values")
    page.sees("forbidden")


def links(page: Browser) -> None:
    enter(page, "Cluster links")
    page.sees("office", "Connected", "ApplyFailed", "ConfigMap taken: it exists already", "configmaps")
    look_everywhere(page, "links")
    enter(page, "office")
    page.sees("AnchoredByPeer")


def upgrades(page: Browser) -> None:
    enter(page, "Upgrades")
    page.sees("Not all nodes have been upgraded", "99.0", "waits for the window")
    assert "Finish the upgrade" not in page.text()
    look_everywhere(page, "upgrades")
    enter(page, "Stop the upgrade", "button")
    page.confirm("Stop")
    page.sees("no action is needed")
    enter(page, "Finish the upgrade", "button")
    page.sees("This cannot be undone")
    page.confirm("Finish")
    page.sees("The upgrade is finished")
    page.until("no button", lambda: "Finish the upgrade" not in page.text())


def observations(page: Browser) -> None:
    enter(page, "Objectives")
    enter(page, "web")
    page.sees("Met", "Error budget left", "Breaches", "Daily summaries", "node3")
    look_everywhere(page, "objective")
    enter(page, "Oracles")
    enter(page, "cellar")
    page.sees(f"21.5 {MARKUP}", "node3", "850")
    look_everywhere(page, "oracle")


def locks(page: Browser) -> None:
    enter(page, "Locks")
    page.sees("2 of 3", os.environ["ANA"])
    look_everywhere(page, "locks")
    enter(page, "deployments.apps/web")
    page.sees("Signatures needed", os.environ["BOB"])
    look_everywhere(page, "locked-object")


def reputation(page: Browser) -> None:
    enter(page, "Reputation")
    page.sees("Ignores the scores", "node3", "Unreachable", "125 of 150", "Jobs: 1")
    look_everywhere(page, "reputation")
    kubectl("delete", "reputation", "default")
    page.sees("Nodes are not scored")


def merges(page: Browser) -> None:
    enter(page, "Merges")
    page.sees("node1, node3", "node2")
    look_everywhere(page, "merges")
    enter(page, "merge-1")
    page.sees("Needs a decision", "Deployment default/web", "system:admin changed it on node2", "ConfigMap")
    look_everywhere(page, "merge-report")
    enter(page, "Decide")
    page.sees("Lost value")


def asleep(page: Browser) -> None:
    page.sees("StatefulSet", "cannot scale to zero")
    page.go(f"/statefulsets.apps/{NS}/db")
    page.sees("Stays awake because", "A headless Service is not enough")
    page.go(f"/deployments.apps/{NS}/web")
    page.sees("Fell asleep", "Sleeps when idle for", "starting new pods")
    look_everywhere(page, "asleep")


SCENES = (asleep, observations, graphs, graphs_tour, helm, helm_chart, links, upgrades, reputation, locks, merges, recovery)
