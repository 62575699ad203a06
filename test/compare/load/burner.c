// Serves HTTP with one worker, and burns a set CPU time for each call: `burner CALL_CPU_MS LISTEN_AFTER_S`.
//
// That time includes the server's own overhead, and is spent even if the client has gone. Requests for /healthz wait in
// the same queue, which is the kernel's, but burn nothing. Every response holds the Unix time in milliseconds at which
// the server began to listen.

#define _POSIX_C_SOURCE 200809L

#include <netinet/in.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

constexpr int port = 8080;
constexpr int backlog = 511;
constexpr int64_t ns_per_ms = 1'000'000;
constexpr char health_request[] = "GET /healthz ";

static int64_t now_ns(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec * 1000 * ns_per_ms + now.tv_nsec;
}

static int64_t cpu_ns() { return now_ns(CLOCK_THREAD_CPUTIME_ID); }

// A container's first process ignores a signal for which it has no handler.
static void exit_at_once(int) { _exit(0); }

static int start_listening() {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  // A restarted container finds its predecessor's connections in the pod's network namespace.
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
  if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, backlog) != 0) {
    perror("burner cannot listen");
    exit(1);
  }
  return listener;
}

static bool is_health_check(int connection) {
  char request[1024] = {};
  // A client that sends nothing must not hold the only worker for long.
  setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 1}, sizeof(struct timeval));
  recv(connection, request, sizeof request, 0);
  return memcmp(request, health_request, strlen(health_request)) == 0;
}

int main(int argc, char **argv) {
  if (argc != 3) {
    fputs("usage: burner CALL_CPU_MS LISTEN_AFTER_S\n", stderr);
    return 2;
  }
  sigaction(SIGTERM, &(struct sigaction){.sa_handler = exit_at_once}, nullptr);
  int64_t call_ns = atoi(argv[1]) * ns_per_ms;
  sleep(atoi(argv[2]));
  int listener = start_listening();
  char response[128];
  long long listening_ms = now_ns(CLOCK_REALTIME) / ns_per_ms;
  int length = snprintf(response, sizeof response, "HTTP/1.0 200 OK\r\n\r\n%lld", listening_ms);
  // The CPU clock must reach this value before a call is answered. So one call's overhead shortens the next burn.
  int64_t due_ns = cpu_ns();
  for (;;) {
    int64_t before_ns = cpu_ns();
    int connection = accept(listener, nullptr, nullptr);
    if (connection < 0) continue;
    bool is_free = is_health_check(connection);
    if (!is_free) due_ns += call_ns;
    while (!is_free && cpu_ns() < due_ns) {
    }
    send(connection, response, length, MSG_NOSIGNAL);
    close(connection);
    if (is_free) due_ns += cpu_ns() - before_ns;
  }
}
