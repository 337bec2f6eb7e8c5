#!/usr/bin/env python3
"""Draws the README's chart from the tables in docs/reference/benchmarks.md. With --check, it fails if the chart is out of date."""
import argparse
import sys
from html import escape
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1] / "docs"
CHART = DOCS / "images/benchmarks.svg"

# The label in the chart, and the section and first cell of a row whose next two cells are Chronik's and Kafka's.
GROUPS = {
    "Defaults: Chronik syncs each write, and Kafka does not. More is better": [
        ("Write batches of 16 KiB", "Writing", "16 KiB batches, 6 partitions"),
        ("Write batches of 128 KiB", "Writing", "128 KiB batches"),
        ("Write keyed records, 100 partitions", "Writing", "one record per batch, 100 partitions, 4 connections"),
        ("Write from 8 connections", "Writing", "16 KiB batches, 48 partitions, 8 connections"),
        ("Write single records, 100 connections", "Writing", "one record of 100 B per request, 100 connections"),
        ("Write one record at a time", "One write at a time", "records of 1 KiB, each awaited"),
        ("await ProduceAsync, 50 tasks", "Applications", "awaits `ProduceAsync` in 50 tasks"),
        ("Transactions", "Applications", "commits transactions of 10 records"),
        ("Read with 20 consumers", "Reading", "20 readers of the same 200 MB"),
        ("Read from the disk, beside a producer", "Reading", "1.6 GB from the disk, beside a producer"),
    ],
    "Defaults. Less is better": [
        ("Start", "Start and rest", "process start, until Metadata is answered"),
        ("Memory after the start", "Start and rest", "memory 5 s later"),
    ],
    "Neither syncs. More is better": [
        ("Write batches of 16 KiB", "Equal promises", "batches of 16 KiB, without fsync"),
        ("Write single records, 2 in flight", "Equal promises", "single records with two requests in flight, without fsync"),
    ],
    "Both sync. More is better": [
        ("Write batches of 16 KiB", "Equal promises", "batches of 16 KiB, with fsync"),
        ("Write single records, 2 in flight", "Equal promises", "single records with two requests in flight, with fsync"),
    ],
}
BROKERS = {"Chronik": "#0b6bcb", "Kafka 4.3.1": "#a0a8b0"}
WIDTH, MARGIN, LEFT, LONGEST, BAR, ROW = 760, 16, 290, 370, 14, 38


def figures(page: str, section: str, row: str) -> list[str]:
    for line in page.partition(f"\n## {section}\n")[2].partition("\n## ")[0].splitlines():
        if line.startswith(f"| {row} |"):
            cells = [cell.strip() for cell in line.split("|")[2:4]]
            if len({cell.lstrip("0123456789.,") for cell in cells}) > 1:
                sys.exit(f"benchmarks.md: the row '{row}' has two units: {cells}")
            return cells
    sys.exit(f"benchmarks.md: the section '{section}' has no row '{row}'")


def number(figure: str) -> float:
    return float(figure.replace("/", " ").split()[0].replace(",", ""))


def text(x: int, y: int, words: str, weight: str = "normal") -> str:
    return f'<text x="{x}" y="{y + BAR - 2}" font-weight="{weight}">{escape(words)}</text>'


def bar(x: int, y: int, length: int, colour: str, label: str) -> str:
    return f'<rect x="{x}" y="{y}" width="{length}" height="{BAR - 1}" fill="{colour}"/>' + text(x + length + 6, y, label)


def draw(page: str) -> str:
    parts = [bar(LEFT + 180 * at, MARGIN, BAR, colour, name) for at, (name, colour) in enumerate(BROKERS.items())]
    y = ROW
    for title, rows in GROUPS.items():
        parts.append(text(MARGIN, y, title, "bold"))
        y += BAR + 8
        for label, section, row in rows:
            pair = figures(page, section, row)
            scale = LONGEST / max(map(number, pair))
            parts.append(text(MARGIN, y + BAR // 2, label))
            for at, (figure, colour) in enumerate(zip(pair, BROKERS.values(), strict=True)):
                parts.append(bar(LEFT, y + at * BAR, round(number(figure) * scale), colour, figure))
            y += ROW
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" font-family="sans-serif" font-size="13">'
    background = '<rect width="100%" height="100%" fill="white"/>'  # The page around the chart may be dark.
    return "\n".join([head, background, *parts, "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="compare instead of writing")
    options = parser.parse_args()
    chart = draw((DOCS / "reference/benchmarks.md").read_text(encoding="utf-8"))
    if not options.check:
        CHART.write_text(chart, encoding="utf-8")
    elif CHART.read_text(encoding="utf-8") != chart:
        sys.exit("docs/images/benchmarks.svg is out of date: run bench/chart.py")


if __name__ == "__main__":
    main()
