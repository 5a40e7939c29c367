"""Two sites under writes, with a planned operation or a fault every minute. It fails if a commit is lost, a command fails, the sites
do not recover by themselves, or memory, descriptors, files or the store keep growing. It needs root, `./dev package`, and
`./dev python -m herdtest.fetch machines s3`."""
import argparse
import contextlib
import itertools
import json
import random
import sys
import time
from pathlib import Path

import events
import levels
from deployment import Deployment

from herdtest.waiting import CommandFailed


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench endurance", description=__doc__)
    parser.add_argument("--rounds", type=int, default=120, help="how many events (default %(default)s)")
    parser.add_argument("--every", type=float, default=60, metavar="SECONDS", help="from one event to the next (default %(default)s)")
    parser.add_argument("--event", action="append", choices=[event.__name__ for event in events.EVENTS], help="only this kind")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--output", type=Path, default=Path("build/endurance"), metavar="DIR",
                        help="for all samples and the machines' journals (default %(default)s)")
    options = parser.parse_args()
    if options.rounds < 4:
        parser.error("--rounds must be at least 4")
    return options


def save_journals(world: Deployment, folder: Path) -> None:
    for machine in world.machines:
        (folder / f"{machine}.log").write_text(machine.journal())


def main() -> int:
    options = parse_options()
    options.output.mkdir(parents=True, exist_ok=True)
    dice = random.Random(options.seed)
    chosen = [event for event in events.EVENTS if not options.event or event.__name__ in options.event]
    samples: list[levels.Sample] = []
    failures = 0
    with contextlib.ExitStack() as stack:
        world = Deployment(stack)
        stack.callback(save_journals, world, options.output)
        saved = stack.enter_context((options.output / "samples.jsonl").open("w", buffering=1))
        writer = world.site.start_writer(world.dsn(7432, world.machines), interval="50ms", duration="1000h", connect_timeout="2s")
        began = time.monotonic()
        for number, event in enumerate(itertools.islice(events.deal(dice, chosen), options.rounds), 1):
            struck = time.monotonic()
            print(f"{number:4} {time.strftime('%T')} {event.__name__}", end="", flush=True)
            try:
                event(world, dice)
            except CommandFailed as error:
                failures += 1
                print(f" FAILED: {error}", end="")
            try:
                writer.wait_for_a_write()
                world.wait_until_well()
            except AssertionError as error:
                failures += 1
                print(f" DID NOT RECOVER: {error.__cause__ or error}")
                break
            print(f": well after {time.monotonic() - struck:.0f} s", flush=True)
            time.sleep(max(0, began + number * options.every - time.monotonic()))
            samples.append({key: value for machine in world.machines for key, value in levels.sample(machine).items()})
            print(json.dumps(samples[-1]), file=saved)
        report = writer.finish()
        print(f"\n{(time.monotonic() - began) / 60:.0f} min, {world.scrapes()} scrapes, {report['acknowledged']} acknowledged commits, "
              f"{report['lost']} lost, {report['duplicated']} duplicated, {failures} failures")
    if len(samples) < options.rounds:
        return 1
    keys = sorted(set().union(*samples))
    growing = [key for key in keys if levels.grows(samples, key)]
    (options.output / "levels.md").write_text(levels.table(samples, keys) + "\n")
    print(f"{len(growing)} of {len(keys)} figures keep growing; all are in {options.output}/levels.md")
    if growing:
        print(f"\n{levels.table(samples, growing)}")
    return 1 if growing or failures or report["lost"] or report["duplicated"] else 0


if __name__ == "__main__":
    sys.exit(main())
