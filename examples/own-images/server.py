# kabuki image add python-app:1 -- python3 server.py
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from os import environ

class Hello(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"Python on {environ['HOSTNAME']}\n".encode())
ThreadingHTTPServer((environ["HOST"], int(environ["PORT"])), Hello).serve_forever()
