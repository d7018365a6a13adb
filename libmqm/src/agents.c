/* The process's agents and the channels to them. A fork, a change of user or a lost agent leads to a new one. */
#include "library.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define MAX_GENERATION (INT32_MAX >> GENERATION_SHIFT)
#define MAX_IDLE_CHANNELS 64

/* An agent's record is never freed, so that its handles keep their reason code. */
struct agent {
    struct agent *older;
    struct channel *channels;
    int generation;
    struct endpoint control;
    uid_t uid;
    gid_t gid;
    int group_count;
    MQLONG ended; /* the reason code of calls, once the agent is out of reach */
    gid_t groups[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct agent *newest;

static void lock_agents(void) {
    pthread_mutex_lock(&lock);
}

static void unlock_agents(void) {
    pthread_mutex_unlock(&lock);
}

/* Frees the idle channels that are closed, or beyond the number to keep. */
static void prune(struct agent *agent, int keep) {
    for (struct channel **link = &agent->channels; *link;) {
        struct channel *channel = *link;
        if (channel->busy || (channel->socket.fd >= 0 && keep-- > 0)) {
            link = &channel->next;
            continue;
        }
        *link = channel->next;
        close_socket(&channel->socket);
        free(channel);
    }
}

/* An agent that is still running exits when its control socket closes. */
static void lose(struct agent *agent) {
    if (!agent->ended)
        agent->ended = MQRC_CONNECTION_BROKEN;
    close_socket(&agent->control);
    prune(agent, 0);
}

/* A child must neither use its parent's connections nor keep them alive. */
static void after_fork(void) {
    for (struct agent *agent = newest; agent; agent = agent->older) {
        agent->ended = MQRC_HCONN_ERROR;
        close_socket(&agent->control);
        for (struct channel *channel = agent->channels; channel; channel = channel->next)
            close_socket(&channel->socket);
    }
    unlock_agents();
}

__attribute__((constructor)) static void watch_forks(void) {
    pthread_atfork(lock_agents, unlock_agents, after_fork);
}

/* Returns a record that has only the process's user and groups, or NULL. */
static struct agent *identify(void) {
    int count = getgroups(0, NULL);
    struct agent *agent = count < 0 ? NULL : calloc(1, sizeof *agent + count * sizeof(gid_t));
    if (!agent || getgroups(count, agent->groups) != count) {
        free(agent);
        return NULL;
    }
    agent->uid = geteuid();
    agent->gid = getegid();
    agent->group_count = count;
    return agent;
}

static bool same_identity(const struct agent *a, const struct agent *b) {
    return a->uid == b->uid && a->gid == b->gid && a->group_count == b->group_count &&
           memcmp(a->groups, b->groups, a->group_count * sizeof(gid_t)) == 0;
}

/* Returns the agent of the current user and groups, which it starts if necessary. */
static struct agent *current_agent(void) {
    struct agent *agent = identify();
    if (!agent)
        return NULL;
    for (struct agent *running = newest; running; running = running->older) {
        if (!running->ended && !is_ours(&running->control))
            lose(running);
        if (!running->ended && same_identity(running, agent)) {
            free(agent);
            return running;
        }
    }
    agent->older = newest;
    agent->generation = newest ? newest->generation % MAX_GENERATION + 1 : 1;
    agent->control = adopt_socket(spawn_agent(agent->generation));
    if (agent->control.fd < 0) {
        free(agent);
        return NULL;
    }
    return newest = agent;
}

static struct agent *agent_of(MQHCONN hconn) {
    struct agent *agent = hconn > 0 ? newest : NULL;
    while (agent && agent->generation != hconn >> GENERATION_SHIFT)
        agent = agent->older;
    return agent;
}

/* Returns 0 or an error number. */
static int send_descriptor(int control, int fd) {
    _Alignas(struct cmsghdr) char space[CMSG_SPACE(sizeof fd)] = {0};
    char byte = 0;
    struct iovec data = {&byte, 1};
    struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = space, .msg_controllen = sizeof space};
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(sizeof fd);
    memcpy(CMSG_DATA(header), &fd, sizeof fd);
    while (sendmsg(control, &message, MSG_NOSIGNAL) < 0)
        if (errno != EINTR)
            return errno;
    return 0;
}

static struct channel *idle_channel(struct agent *agent) {
    struct channel *channel;
    for (channel = agent->channels; channel; channel = channel->next) {
        if (channel->busy)
            continue;
        if (is_ours(&channel->socket))
            return channel;
        channel->socket.fd = -1;
    }
    if (!is_ours(&agent->control)) {
        lose(agent);
        return NULL;
    }
    int pair[2];
    if (open_pair(SOCK_STREAM, pair) < 0)
        return NULL;
    int error = send_descriptor(agent->control.fd, pair[1]);
    close(pair[1]);
    bool gone = error == EPIPE || error == ECONNRESET; /* the call then finds the channel closed */
    if ((error && !gone) || !(channel = calloc(1, sizeof *channel))) {
        close(pair[0]);
        return NULL;
    }
    channel->agent = agent;
    channel->socket = adopt_socket(pair[0]);
    channel->next = agent->channels;
    return agent->channels = channel;
}

/* Reserves a channel to the agent of a connection. MQHC_UNASSOCIATED_HCONN means the current agent. */
MQLONG acquire_channel(MQHCONN hconn, struct channel **channel) {
    bool any = hconn == MQHC_UNASSOCIATED_HCONN;
    MQLONG reason = MQRC_NONE;
    lock_agents();
    struct agent *agent = any ? current_agent() : agent_of(hconn);
    if (!agent)
        reason = any ? MQRC_Q_MGR_NOT_AVAILABLE : MQRC_HCONN_ERROR;
    else if (agent->ended)
        reason = agent->ended;
    else if ((*channel = idle_channel(agent)))
        (*channel)->busy = true;
    else
        reason = agent->ended ? agent->ended : MQRC_RESOURCE_PROBLEM;
    unlock_agents();
    return reason;
}

void release_channel(struct channel *channel, enum outcome outcome) {
    lock_agents();
    struct agent *agent = channel->agent;
    channel->busy = false;
    if (outcome != COMPLETED)
        close_socket(&channel->socket);
    if (outcome == AGENT_LOST || agent->ended)
        lose(agent);
    else
        prune(agent, MAX_IDLE_CHANNELS);
    unlock_agents();
}
