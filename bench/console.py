"""The row of `run` about the console: how quick it is with 10,000 partitions and 10,000 groups, and what a search costs producers."""
import concurrent.futures
import http.client
import json
import os
import shutil
import socket
import struct
import subprocess
import sys
import threading
import time

from brokers import OURS, chronik

ROWS = ["console"]
TOPICS, PARTITIONS, GROUPS = 1000, 10, 10_000
OVERVIEW = ["/", "/page/page.css", "/page/console.js"]  # The page brings the answers of the API along.
REST = 2.5  # Seconds until the broker has forgotten its last answers.

# Opens the overview in a new browser process with an empty cache, and then once more. Prints the milliseconds until its tables and charts
# are in the page, and the bytes over the wire.
FIRST_VIEW = """
const [address, executablePath, rounds, rest] = process.argv.slice(1);
require('playwright-core').chromium.launch({ executablePath }).then(async browser => {
  for (let round = 0; round <= rounds; round++) {
    const page = await browser.newPage();
    await page.addInitScript(() => new MutationObserver(() => {
      const has = part => document.querySelector(part);
      if (has('table') && has('figure') && !has('.loading')) window.shown ??= performance.now();
    }).observe(document, { childList: true, subtree: true }));
    const figures = [];
    for (const open of [() => page.goto(address), () => page.reload()]) {
      await page.waitForTimeout(rest * 1000);
      await open();
      await page.waitForFunction(() => window.shown, null, { polling: 500 });
      figures.push(...await page.evaluate(() => [shown, performance.getEntries().reduce((sum, one) => sum + (one.transferSize ?? 0), 0)]));
    }
    console.log(figures.join(' '));
    await page.close();
  }
  await browser.close();
});
"""


def get(port, path):
    """The body of an answer, and the milliseconds that it took. A path without a slash at its start is one of the API."""
    began = time.monotonic()
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("GET", path if path.startswith("/") else "/api/v1/" + path)
    answer = connection.getresponse()
    body = answer.read()
    connection.close()
    if answer.status != 200:
        sys.exit(f"{path}: {answer.status} {body[:300]}")
    return body, (time.monotonic() - began) * 1000


def add_groups(address, numbers):
    """Lets each group commit an offset in all partitions of a topic."""
    def text(value):
        return struct.pack(">h", len(value)) + value.encode()

    def ask(key, version, body):
        frame = struct.pack(">hhi", key, version, 1) + text("bench") + body
        s.sendall(struct.pack(">i", len(frame)) + frame)
        return stream.read(struct.unpack(">i", stream.read(4))[0])

    offsets = struct.pack(">i", PARTITIONS) + b"".join(struct.pack(">iq", i, 0) + text("") for i in range(PARTITIONS))
    with socket.create_connection(address, timeout=60) as s:
        stream = s.makefile("rb")
        for group, topic in numbers:
            commit = text(f"group-{group}") + struct.pack(">i", -1) + text("") + struct.pack(">qi", -1, 1) + text(topic) + offsets
            end = time.monotonic() + 60
            while (error := struct.unpack(">h", ask(8, 2, commit)[-2:])[0]) != 0:
                if time.monotonic() > end:
                    sys.exit(f"a commit was refused with error {error}")
                ask(10, 0, text(f"group-{group}"))  # FindCoordinator creates the topic for offsets.
                time.sleep(0.1)


def first_view(options, port, table, label, goal):
    for turn in range(options.rounds + 1 if goal else 0):
        time.sleep(REST)
        milliseconds = sum(get(port, path)[1] for path in OVERVIEW)
        if turn > 0:
            table.add(f"first view, {label}: its requests one after the other, without a browser", "ms", OURS, milliseconds, absolute=goal)
    browser = shutil.which("chromium")
    if not browser or not shutil.which("node") or subprocess.run(["node", "-e", "require('playwright-core')"], capture_output=True).returncode:
        print("console: the first view needs chromium, and playwright-core in NODE_PATH", file=sys.stderr)
        return
    command = ["node", "-e", FIRST_VIEW, f"http://127.0.0.1:{port}/", browser, str(options.rounds), str(REST)]
    views = [line.split() for line in subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()]
    for milliseconds, size, again, _ in views[1:]:  # The first view of all waits for the broker's compiler.
        table.add(f"first view, {label}", "ms", OURS, float(milliseconds), absolute=goal)
        table.add(f"first view, {label}: reloaded", "ms", OURS, float(again), absolute=goal)
        table.add(f"first view, {label}: over the wire", "KB", OURS, int(size) / 1000, absolute=("<=", 100))


def measure(options, work, brokers, table):
    def progress(text):
        print(f"[{time.strftime('%H:%M:%S')}] console: {text}", file=sys.stderr)

    broker, port = chronik(options, os.path.join(work, "ours-console"), options.port), options.port + 1
    broker.command += ["--set", f"chronik.limits.partitions-per-broker={2 * TOPICS * PARTITIONS}"]
    brokers.append(broker)
    broker.start()
    progress("searches beside producers")
    broker.load("produce", "--topic", "searched", "--seconds", 300, "--requests", 3000)
    search = "topics/searched/records?order=newest&filter=nowhere"
    get(port, search)

    def keep_searching(stop):
        while not stop.is_set():
            body, milliseconds = get(port, search)
            table.add("a search reads", "MB/s", OURS, json.loads(body.splitlines()[-1])["progress"]["bytes"] / milliseconds / 1000)

    for turn in range(options.rounds):
        for searches in (0, 1) if turn % 2 == 0 else (1, 0):
            stop = threading.Event()
            with concurrent.futures.ThreadPoolExecutor() as pool:
                searching = [pool.submit(keep_searching, stop) for _ in range(searches)]
                result = broker.load("produce", "--topic", "six", "--rate", 20000, "--seconds", options.seconds)
                stop.set()
                for one in searching:
                    one.result()
            table.add(f"producers at 20 MB/s, {'during' if searches else 'without'} a search: ack p99", "ms", OURS, result.get("p99_ms"))

    progress("first views")
    first_view(options, port, table, "12 partitions", None)  # What the browser needs by itself on this machine.
    broker.load("create", "--topic", "many", "--topics", TOPICS, "--partitions", PARTITIONS)
    first_view(options, port, table, f"{TOPICS * PARTITIONS:,} partitions", ("<=", 200))
    progress(f"{GROUPS:,} groups")
    topics = [row["name"] for at in range(0, TOPICS, 200) for row in json.loads(get(port, f"topics?filter=many&offset={at}&limit=200")[0])["rows"]]
    groups = [(group, topics[group % len(topics)]) for group in range(GROUPS)]
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        list(pool.map(lambda first: add_groups(broker.address, groups[first::20]), range(20)))
    lists = {"topics by size": "topics?order=size", "partitions": "partitions", "one group": "groups/group-1", "groups by lag": "groups?order=lag"}
    for turn in range(options.rounds + 1):
        time.sleep(2 * REST)  # The broker keeps a long list of groups for longer.
        for label, path in lists.items():
            _, milliseconds = get(port, path)
            if turn > 0:  # The first answers wait for the compiler.
                table.add(f"{GROUPS:,} groups: {label}", "ms", OURS, milliseconds)
        body, milliseconds = get(port, "groups?filter=group-")
        table.add(f"{GROUPS:,} groups: another page of them", "ms", OURS, milliseconds)
        if json.loads(body)["total"] != GROUPS:
            sys.exit(f"the console lists {json.loads(body)['total']} groups")
    broker.stop()
