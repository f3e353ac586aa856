// The program of a pod's sandbox: it waits until it is stopped.
#include <signal.h>
#include <unistd.h>

static void stop(int number)
{
    (void)number;
    _exit(0);
}

int main(void)
{
    // Process 1 ignores the signals for which it has no handler.
    signal(SIGTERM, stop);
    signal(SIGINT, stop);
    for (;;)
        pause();
}
