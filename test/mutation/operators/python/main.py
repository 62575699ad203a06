"""The operators in Python: `python3 main.py PATTERN [--mended]`."""

import importlib
import sys

from controller import run

run(importlib.import_module(f"patterns.{sys.argv[1].replace('-', '_')}"))
