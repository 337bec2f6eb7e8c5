namespace Chronik.Clients;

/// <summary>
/// Lets a member fetch from one leader at a time. If it asked all at once, it would get more jobs than it can begin. Those would wait
/// although other members are idle, and lose a delivery at each stop. Thread-safe.
/// </summary>
/// <param name="changed">Called when another reader may be next.</param>
internal sealed class FetchTurns(Action changed)
{
    private const int AloneWaitMs = 500;
    private const int RoundMs = 200;

    // A reader loses its turn after this time, so that a silent or throttling leader does not stop the other readers.
    private static readonly TimeSpan TurnTimeout = TimeSpan.FromSeconds(1);

    private readonly OrderedDictionary<ShareLeaderReader, Deadline> _queue = [];
    private readonly Dictionary<ShareLeaderReader, bool> _hadJobs = [];

    /// <summary>Puts a reader in line, or keeps it there. Returns true if it may fetch.</summary>
    /// <param name="waitMs">How long its leader may wait for records; not at all while another leader has some.</param>
    public bool IsNext(ShareLeaderReader reader, out int waitMs)
    {
        lock (_queue)
        {
            _queue[reader] = Deadline.In(TurnTimeout);
            _hadJobs.TryAdd(reader, false);
            waitMs = _hadJobs.Count == 1 ? AloneWaitMs : RoundMs / _hadJobs.Count;
            if (_hadJobs.Any(other => other.Value && other.Key != reader)) waitMs = 0;
            ShareLeaderReader next = _queue.First(entry => entry.Key == reader || !entry.Value.HasPassed).Key;
            return next == reader;
        }
    }

    /// <summary>Lets no other reader pass this one, however long its fetch takes.</summary>
    public void Hold(ShareLeaderReader reader)
    {
        lock (_queue) _queue[reader] = Deadline.Never;
    }

    public void EndTurn(ShareLeaderReader reader, bool hadJobs)
    {
        lock (_queue)
        {
            _queue.Remove(reader);
            _hadJobs[reader] = hadJobs;
        }

        changed();
    }

    public void Remove(ShareLeaderReader reader)
    {
        lock (_queue)
        {
            _queue.Remove(reader);
            _hadJobs.Remove(reader);
        }
    }
}
