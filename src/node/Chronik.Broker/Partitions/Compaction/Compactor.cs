using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Compacts the logs of this node one by one, on its own thread, beginning with the log that has the largest new part.</summary>
/// <remarks>
/// <code>
///   compactor -- MayCompact --------> replica, which answers with the limits
///   compactor -- ReplaceSegments ---> replica, which puts the compacted segments in place of the old ones
///   compactor -- CompactionEnded ---> replica, at the end
/// </code>
/// It skips the broker's internal topics: their coordinators write the current state again and delete the older records.
/// It also does the steps of each <see cref="PartitionErasure"/>, because a log allows only one pass at a time.
/// </remarks>
internal sealed class Compactor : IDisposable
{
    private const int ChecksPerErasure = 50; // Checks within key.erase.ms. One round of an erasure takes about six checks.
    private const int ChecksBeforeCompaction = 10;

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan CheckpointPause = TimeSpan.FromMilliseconds(20);

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly ILoggingAdapter _logger;
    private readonly RateLimit _rate;
    private readonly WalPurges _purges;
    private readonly SetAsideErasures _setAside;
    private readonly CancellationTokenSource _stop;
    private readonly Dictionary<PartitionId, long> _failedAt = [];
    private readonly HashSet<PartitionId> _tried = []; // The logs that were tried in the current iteration of Run.
    private readonly SemaphoreSlim _eraseTimeShortened = new(0);
    private HashSet<Partition> _overdue = [];
    private long _shortestEraseMs = long.MaxValue; // MaxValue while no topic has key.erase.ms.

    public Compactor(NodeContext node, LocalPartitions partitions, ActorSystem system)
    {
        _node = node;
        _partitions = partitions;
        _logger = Logging.GetLogger(system, typeof(Compactor));
        _rate = new RateLimit(node.Limits.CompactionRate, node.Time);
        _purges = new WalPurges(node.Storage, node.Time);
        _setAside = new SetAsideErasures(node, partitions, _logger);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(node.Workers.Stopping);
        node.Workers.Start("chronik-compactor", Run);
    }

    /// <summary>Stops the thread soon. An interrupted compaction starts from the beginning after the next start of the node.</summary>
    public void Dispose() => _stop.Cancel();

    /// <summary>Sets the shortest key.erase.ms of this node's topics; null if none has one. Thread-safe.</summary>
    public void EraseWithin(long? ms)
    {
        long newMs = ms ?? long.MaxValue;
        long formerMs = Interlocked.Exchange(ref _shortestEraseMs, newMs);
        if (newMs < formerMs) _eraseTimeShortened.Release();
    }

    private void Run()
    {
        TimeSpan interval = _node.Limits.CompactionInterval;
        long compactedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                double untilCompactionMs = (interval - Stopwatch.GetElapsedTime(compactedAt)).TotalMilliseconds;
                long untilErasureCheckMs = Volatile.Read(ref _shortestEraseMs) / ChecksPerErasure;
                _eraseTimeShortened.Wait((int)Math.Clamp(untilCompactionMs + 1, 1, untilErasureCheckMs), _stop.Token);
                bool isDue = Stopwatch.GetElapsedTime(compactedAt) >= interval;
                if (isDue) compactedAt = Stopwatch.GetTimestamp();
                _tried.Clear();
                Erase();
                while (isDue && FindDirtiest() is { } partition)
                {
                    _tried.Add(partition.Id);
                    FinishErasures();
                    Try(partition, () => Compact(partition, isErasure: false));
                    Erase();
                }
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (Exception failure)
            {
                _logger.Error(failure, "compaction: {0}", failure.Message);
            }
        }
    }

    /// <summary>Lets running erasures finish first. Otherwise each of their steps would wait for a long compaction.</summary>
    private void FinishErasures()
    {
        for (int check = 0; check < ChecksBeforeCompaction && _node.Compaction.Erasing.Any(replica => replica.Erasure.IsCleaning); check++)
        {
            Pause(CheckpointPause);
            Erase();
        }
    }

    /// <summary>Does the next step of each erasure, and publishes which erasures are overdue.</summary>
    private void Erase()
    {
        bool hasErasingTopics = Volatile.Read(ref _shortestEraseMs) != long.MaxValue;
        Partition[] erasing =
            hasErasingTopics ? [.. _partitions.All.Where(replica => replica.PublishedView.Config.EraseMs is not null)] : [];
        _node.Compaction.Erasing = erasing;
        foreach (Partition partition in erasing.Where(replica => !HasJustFailed(replica))) Try(partition, () => Erase(partition));
        _purges.Step(Volatile.Read(ref _shortestEraseMs));
        HashSet<Partition> overdue = [.. erasing.Where(replica => replica.Erasure.IsOverdue(_node.Time, replica.PublishedView))];
        foreach (Partition partition in overdue.Except(_overdue)) LogOverdue(partition);
        _overdue = overdue;
        _node.Compaction.OverdueAside = _setAside.FindOverdue();
    }

    private void LogOverdue(Partition partition)
    {
        string leftovers = string.Join(", ", partition.Erasure.LeftoversWithErased(partition.PublishedView));
        if (leftovers.Length == 0) _logger.Warning("{0} has not erased its deleted records within key.erase.ms", partition.Name);
        else _logger.Warning("{0} may have erased records in objects left by a recovery. Delete: {1}", partition.Name, leftovers);
    }

    private void Erase(Partition partition)
    {
        switch (partition.Erasure.AdvanceRounds(_node, partition.PublishedView))
        {
            case ErasureStep.CloseSegment:
                partition.Replica.Tell(CloseSegment.Instance, ActorRefs.NoSender);
                break;
            case ErasureStep.Checkpoint:
                partition.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
                break;
            case ErasureStep.Clean:
                Compact(partition, isErasure: true);
                break;
        }
    }

    /// <summary>The log to compact next; null if none is due. Also publishes the dirty bytes of all logs for the metrics.</summary>
    private Partition? FindDirtiest()
    {
        Partition? found = null;
        double highestDirtyRatio = -1;
        long bytes = 0;
        int logs = 0;
        foreach (Partition partition in _partitions.All)
        {
            if (partition.PublishedView is not { Failure: null, IsRecovering: false, Config: { IsCompacted: true } config } view) continue;
            if (TopicNames.IsInternal(partition.Name.Topic)) continue;
            long nowMs = _node.NowMs;
            CleaningNeed need = view.Log.NeedForCleaning(new CleaningTerms
            {
                Limit = view.CompactionLimit,
                NowMs = nowMs,
                MinLagMs = config.MinCompactionLagMs,
                DeleteRetentionMs = config.DeleteRetentionMs,
            });
            bytes += need.DirtyBytes;
            if (need.DirtyBytes > 0) logs++;
            bool isOld = need.DirtyBytes > 0 && nowMs - need.OldestDirtyMs > config.MaxCompactionLagMs;
            bool isDue = need.Ratio > config.MinCleanableDirtyRatio || isOld || need.HasTombstones;
            if (!isDue || need.Ratio <= highestDirtyRatio || _tried.Contains(partition.Id) || HasJustFailed(partition)) continue;
            highestDirtyRatio = need.Ratio;
            found = partition;
        }

        _node.Compaction.SetDirtyLogs(bytes, logs);
        return found;
    }

    private bool HasJustFailed(Partition partition)
    {
        if (!_failedAt.TryGetValue(partition.Id, out long failedAt)) return false;
        TimeSpan age = _node.Time.GetElapsedTime(failedAt);
        return age < PauseAfterFailure && age < PartitionErasure.QuarterOf(partition.PublishedView.Config);
    }

    private void Try(Partition partition, Action work)
    {
        _failedAt.Remove(partition.Id);
        try
        {
            work();
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            _failedAt[partition.Id] = _node.Time.GetTimestamp();
            if (failure is StorageException { IsDamage: true }) partition.ReportDamage(failure.Message);
            else if (!partition.HasStopped && failure is not ObjectDisposedException) // A replica closes its log before it stops.
                _logger.Warning("{0} could not be compacted and will be tried again later: {1}", partition.Name, failure.Message);
        }
        finally
        {
            _node.Compaction.OnPassEnded();
        }
    }

    private void Compact(Partition partition, bool isErasure)
    {
        _node.Compaction.OnPassStarted(partition.Name);
        AwaitCheckpoint(partition);
        long began = Stopwatch.GetTimestamp();
        if (Ask<CompactionAllowed>(partition, MayCompact.Instance).Terms is not { } terms) return; // The replica does not allow it now.
        terms = terms with { MemoryBytes = _node.Limits.CompactionMemory, Pace = Pace, MinLagMs = isErasure ? 0 : terms.MinLagMs };
        using CleaningPass pass = partition.PublishedView.Log.Clean(terms);
        // From here on, the answer CompactionAllowed only says that the replica has handled the message.
        foreach (RewrittenSegments rewritten in pass.Run())
            using (rewritten) Ask<CompactionAllowed>(partition, new ReplaceSegments(rewritten));
        if (pass.Result is not { } result) return;
        Ask<CompactionAllowed>(partition, new CompactionEnded(result));
        TimeSpan time = Stopwatch.GetElapsedTime(began);
        _node.Compaction.OnPassEnded(pass, partition.Name, time);
        _logger.Info(
            "{0} was compacted in {4:0.0} s: {1} records removed, {2:0.0} MB before, {3:0.0} MB now",
            partition.Name, pass.RecordsRemoved, pass.BytesBefore / 1e6, pass.BytesAfter / 1e6, time.TotalSeconds);
    }

    /// <summary>
    /// Waits for a checkpoint: compaction only touches records below one, and a quiet partition may not have written any for long.
    /// </summary>
    private void AwaitCheckpoint(Partition partition)
    {
        PartitionLog log = partition.PublishedView.Log;
        long began = Stopwatch.GetTimestamp();
        if (log.Compaction.AwaitsCheckpoint) partition.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
        while (log.Compaction.AwaitsCheckpoint && !partition.HasStopped && Stopwatch.GetElapsedTime(began) < LocalAsk.Timeout)
            Pause(CheckpointPause);
        _stop.Token.ThrowIfCancellationRequested();
    }

    private TAnswer Ask<TAnswer>(Partition partition, object request) =>
        partition.AskAsync<TAnswer>(request, _stop.Token).GetAwaiter().GetResult();

    private void Pace(int bytes)
    {
        _rate.Charge(bytes);
        // Taking 0 bytes only asks how long to wait until the rate limit allows more.
        for (TimeSpan wait = _rate.TakeOrGetDelay(0); wait > TimeSpan.Zero; wait = _rate.TakeOrGetDelay(0)) Pause(wait);
        _stop.Token.ThrowIfCancellationRequested();
    }

    private void Pause(TimeSpan time)
    {
        if (_stop.Token.WaitHandle.WaitOne(time)) _stop.Token.ThrowIfCancellationRequested();
    }
}
