using Akka.Actor;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>
/// Keeps a member in its share group while its actor restarts. The jobs (acquired records) that had not begun keep their locks, so the
/// failure of another job does not raise their delivery counts. Thread-safe.
/// </summary>
internal sealed class ParkedMembers
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxWaitWithJobs = TimeSpan.FromSeconds(30); // A supervisor may pause before the restart.

    private readonly List<Entry> _entries = [];

    /// <summary>Offers the member to a restarted actor for a while. Returns true if none took it: the caller must then stop it.</summary>
    public async Task<bool> ParkAsync(ActorPath parent, QueueMember member)
    {
        Entry entry = new(parent, member);
        member.Jobs.PauseAcquiring(); // Acquires no more records until an actor asks for a job.
        lock (_entries) _entries.Add(entry);
        Deadline end = Deadline.In(MaxWaitWithJobs);
        do await Task.Delay(PollInterval).ConfigureAwait(false);
        while (member.Jobs.HasJobs && !end.HasPassed);
        lock (_entries) return _entries.Remove(entry);
    }

    public QueueMember? TryTake(ActorPath parent, ShareOptions options)
    {
        lock (_entries)
        {
            Entry? entry = _entries.Find(parked => parked.Parent.Equals(parent) && IsFor(parked.Member.Options));
            return entry is not null && _entries.Remove(entry) ? entry.Member : null;
        }

        // A restarted parent makes its options again, and dictionaries are compared by reference.
        bool IsFor(ShareOptions parked) => parked with { GroupSettings = options.GroupSettings } == options;
    }

    // Not a record: a member that is parked twice has two entries.
    private sealed class Entry(ActorPath parent, QueueMember member)
    {
        public ActorPath Parent => parent;

        public QueueMember Member => member;
    }
}
