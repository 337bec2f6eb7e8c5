namespace Chronik.Client;

/// <summary>
/// Lets a member of a share group fetch from one leader at a time. Each leader has a reader, and the readers take turns. Thread-safe.
/// </summary>
/// <remarks>
/// If the member asked all leaders at once, it would acquire more records (jobs) than it can begin. It would download them in vain, and
/// with Kafka each would use up a delivery attempt.
/// </remarks>
/// <param name="changed">Called when another reader may be next.</param>
internal sealed class FetchTurns(Action changed)
{
    public const int SingleLeaderWaitMs = 500;

    private const int AllLeadersWaitMs = 200; // Divided equally among the leaders.

    // A reader loses its turn after this time, so that a silent or throttling leader does not stop the other readers.
    private static readonly TimeSpan TurnTimeout = TimeSpan.FromSeconds(1);

    private readonly OrderedDictionary<ShareLeaderReader, Deadline> _queue = [];
    private readonly Dictionary<ShareLeaderReader, bool> _hadJobs = []; // Whether each reader's last fetch brought records.

    /// <summary>Puts a reader in line, or keeps it there. Returns true if it may fetch.</summary>
    /// <param name="waitMs">How long its leader may wait for records; not at all while another leader has some.</param>
    public bool TryTakeTurn(ShareLeaderReader reader, out int waitMs)
    {
        lock (_queue)
        {
            _queue[reader] = Deadline.In(TurnTimeout);
            _hadJobs.TryAdd(reader, false);
            waitMs = _hadJobs.Count == 1 ? SingleLeaderWaitMs : AllLeadersWaitMs / _hadJobs.Count;
            if (_hadJobs.Any(other => other.Value && other.Key != reader)) waitMs = 0;

            // The reader may fetch if all readers ahead of it have timed out.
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
