"""Keeps a copy of all items in SQLite. Usage: python mirror.py items.db"""

import json
import sqlite3
import sys

import quorate

db = sqlite3.connect(sys.argv[1])
db.executescript("""
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS items (work_id TEXT PRIMARY KEY, as_of INTEGER, item TEXT);
    CREATE TABLE IF NOT EXISTS position (id INTEGER PRIMARY KEY, as_of INTEGER, history TEXT);
""")
after, history = db.execute("SELECT as_of, history FROM position").fetchone() or (None, None)

for change in quorate.Client().work.watch(after=after, history=history):
    if change["kind"] == "put":
        values = change["key"], change["index"], json.dumps(change["row"])
        db.execute("REPLACE INTO items VALUES (?, ?, ?)", values)
    elif change["kind"] == "remove":
        db.execute("DELETE FROM items WHERE work_id = ?", [change["key"]])
    elif change["kind"] == "reset":
        db.execute("DELETE FROM items")
    elif change["kind"] == "synced":
        # The rows and their position are one transaction, so a crash keeps both or neither.
        db.execute("REPLACE INTO position VALUES (1, ?, ?)", (change["index"], change["history"]))
        db.commit()
