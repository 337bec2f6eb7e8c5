using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Joins small objects: downloads them, writes one object with their batches, and then makes the log list it in their place. The
/// <see cref="RangeCleaner"/> deletes the parts later, as it does after a rewrite.
/// </summary>
internal sealed class RangeJoin(BackupContext context, ObjectNumbers numbers)
{
    private const int RequestsDivisor = 4; // Half of the transfers may join at once, and joins are not urgent.

    /// <summary>
    /// Searches the ranges again if the last restore point has passed more of them. No restore to that point or a later one cuts a range
    /// before it. Only the scheduler's thread calls it.
    /// </summary>
    public CopyState WithPlan(Partition partition, PartitionView view, CopyState state)
    {
        bool mayJoin = view.Config.IsCopied && state.Phase == BackupPhase.Checked;
        if (!mayJoin || state.UnconfirmedRange is { IsJoined: true }) return state;
        KafkaOffset limit = context.Backups.Points.Published.StableEndOf(partition.Id);
        if (limit == state.JoinsPlannedTo) return state;
        KafkaOffset rewrittenTo = view.RewrittenTo();
        HashSet<RemoteRange> lost = [.. state.LostRanges];
        List<RemoteRange>? parts = new JoinPlanner(context.Options, view.Config).Find(
            view.Remote.Listed.TakeWhile(range => range.Next <= limit), range => range.First >= rewrittenTo && !lost.Contains(range));
        if (parts is null && state.HasJoined) state = state with { HasJoined = false, Cleaning = state.Cleaning with { Last = null } };
        return state with { JoinsPlannedTo = limit, PlannedJoin = parts };
    }

    /// <summary>The parts and the joined object are in memory at the same time.</summary>
    public static long MemoryFor(IEnumerable<RemoteRange> parts) => 2 * parts.Sum(part => part.Bytes);

    /// <summary>True if a joined object is written, and not listed yet. No other step may change the ranges meanwhile.</summary>
    public static bool AwaitsConfirmation(CopyState state) => state.UnconfirmedRange is { IsJoined: true };

    /// <summary>Joins the planned ranges.</summary>
    public StepResult Join(StepInput input, CancellationToken cancellation)
    {
        IReadOnlyList<RemoteRange> parts = input.State.PlannedJoin!;
        bool isPlanCurrent = parts.All(input.View.Remote.Lists); // The first parts may have expired.
        return isPlanCurrent ? Write(input, parts, parts, cancellation) : StepResult.Done(state => state with { JoinsPlannedTo = null });
    }

    /// <summary>Writes an object that can replace listed ranges.</summary>
    /// <param name="sources">The objects that have their batches.</param>
    public StepResult Write(
        StepInput input, IReadOnlyList<RemoteRange> parts, IReadOnlyList<RemoteRange> sources, CancellationToken cancellation)
    {
        int requests = Math.Max(1, context.Options.RequestsOfJob / RequestsDivisor);
        Download[] downloads = ConcurrentRequests.Select(sources, requests, source => Read(input.Id, source, cancellation));
        if (Array.FindAll(downloads, download => download.Content is null) is [_, ..] failed) return GiveUp(input, failed, cancellation);
        RemoteRange joined = parts[^1] with
        {
            First = parts[0].First,
            MaxTimestamp = parts.Max(part => part.MaxTimestamp),
            TransactionsTo = parts.Max(part => part.TransactionsTo),
            Number = numbers.Next(),
            JoinedIn = input.View.Epoch.Value,
        };
        if (RangeObject.Join(input.Id, joined, Array.ConvertAll(downloads, download => download.Content!)) is not var (content, bytes))
            return GiveUp(input, [downloads[0] with { Damage = "its batches do not continue in the next object" }], cancellation);
        joined = joined with { Bytes = bytes };
        string key = StoreKeys.Range(input.Id, joined);
        if (!context.Store.TryCreate(key, content, cancellation)) throw RangeWriter.HasOtherContent(context.Store, key);
        context.Status.Uploaded(content.Length);
        // A deliberate bug that the simulator must find.
        if (context.Options.PlantedFault == BackupFault.DeleteBeforeJoin)
            context.Store.Delete([.. parts.Select(part => StoreKeys.Range(input.Id, part))], cancellation);
        CopyListing? withParts = input.State.Listing?.AsOf(input.View.Remote);
        return StepResult.Done(state => state with { UnconfirmedRange = joined, Listing = withParts });
    }

    /// <summary>Proposes the joined range until the log has it, or no longer has its parts.</summary>
    public StepResult Confirm(StepInput input, CancellationToken cancellation)
    {
        RemoteRange joined = input.State.UnconfirmedRange!.Value;
        RemoteLog log = input.View.Remote;
        if (log.HasPartsOf(joined))
        {
            RemoteLogChange change = new() { ExpectedEnd = log.End, End = log.End, Joined = joined };
            IReplicaCalls replicas = context.Replicas;
            bool isOver = replicas.ChangeRemoteLog(input.Partition, change, cancellation)
                && replicas.Await(input.Partition, view => !view.Remote.HasPartsOf(joined), RangeUpload.CommitTimeout, cancellation);
            if (!isOver) return StepResult.Waits;
            log = input.Partition.PublishedView.Remote;
        }

        bool isListed = log.Lists(joined);
        return StepResult.Done(state => state with
        {
            UnconfirmedRange = null,
            JoinsPlannedTo = null,
            MissingRanges = state.MissingRanges.RemoveAll(range => isListed && joined.Contains(range)),
            LostRanges = state.LostRanges.RemoveAll(range => isListed && joined.Contains(range)),
            Listing = isListed ? state.Listing : null,
            HasJoined = true,
        });
    }

    private Download Read(PartitionId id, RemoteRange range, CancellationToken cancellation)
    {
        try
        {
            return new Download(range, RangeObject.Read(context.Store, id, range, cancellation), Damage: null);
        }
        catch (InvalidDataException damage)
        {
            return new Download(range, Content: null, damage.Message);
        }
    }

    /// <summary>A part that cannot be read is a fault of the backup. A source that the log does not list is only of no use.</summary>
    private StepResult GiveUp(StepInput input, Download[] failed, CancellationToken cancellation)
    {
        RemoteRange[] ranges = Array.ConvertAll(failed, download => download.Range);
        if (!input.View.Remote.Lists(ranges[0]))
            return StepResult.Done(state => state with { Listing = state.Listing?.WithUnusable(ranges) });
        if (Array.Exists(failed, download => download.Damage is null))
            return new StepResult(HasAdvanced: false, state => state.Invalidated()); // The reconciler finds the missing objects.
        string[] keys = Array.ConvertAll(ranges, range => StoreKeys.Range(input.Id, range));
        context.Logger.Error(
            "{0}: {1} cannot be used: {2}. Run 'chronik cluster verify'.", input.Partition.Name, keys[0], failed[0].Damage);
        foreach (string key in keys) DamageNote.Write(context.Store, key, cancellation);
        return StepResult.Done(state => state with { LostRanges = state.LostRanges.AddRange(ranges), JoinsPlannedTo = null });
    }

    /// <summary>Without content and without damage, the object is gone.</summary>
    private sealed record Download(RemoteRange Range, RangeContent? Content, string? Damage);
}
