using System.Collections;
using System.Collections.Immutable;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// What the store has of a partition beyond the ranges of its log. It begins with a listing, and then follows the log. So an expiry needs
/// no new listing. Immutable.
/// </summary>
/// <param name="Log">The log with which the objects were compared.</param>
/// <param name="Unlisted">The stored ranges that this log does not list, in any order.</param>
/// <param name="Notes">The objects that hold no records.</param>
internal sealed record CopyListing(RemoteLog Log, RangeSequence Unlisted, IReadOnlyList<StoredObject> Notes)
{
    /// <summary>Unlisted ranges that have failed as the source of a repair. They stay in Unlisted, so that they are deleted.</summary>
    private ImmutableHashSet<RemoteRange> Unusable { get; init; } = [];

    /// <summary>The unlisted ranges from which a repair may take records.</summary>
    public IEnumerable<RemoteRange> Sources => Unlisted.Where(range => !Unusable.Contains(range));

    /// <summary>Also returns the ranges of the log that the listing lacks.</summary>
    public static (CopyListing Listing, List<RemoteRange> Missing) Compare(PartitionObjects objects, RemoteLog log)
    {
        BitArray isStored = new(log.Listed.Count);
        RangeSequence.Builder unlisted = new();
        foreach (RemoteRange range in objects.Ranges)
        {
            if (log.Listed.IndexOf(range) is var index and >= 0) isStored[index] = true;
            else unlisted.Add(range);
        }

        return (new CopyListing(log, unlisted.Build(), objects.Notes), [.. log.Listed.Where((_, index) => !isStored[index])]);
    }

    /// <summary>Adds the ranges that a later state of the log has dropped. Null if ranges may have come and gone in between.</summary>
    public CopyListing? AsOf(RemoteLog later)
    {
        if (later.Listed == Log.Listed) return this;
        if (later.Listed is not [var first, ..] || first.First > Log.End || later.End < Log.End) return null;
        return this with { Log = later, Unlisted = RangeSequence.Of(Unlisted.Concat(Log.Listed).Where(range => !later.Lists(range))) };
    }

    /// <summary>Replaces the notes whose keys have a prefix.</summary>
    public CopyListing WithNotes(string prefix, IEnumerable<StoredObject> listed) =>
        this with { Notes = [.. Notes.Where(note => !note.Key.StartsWith(prefix, StringComparison.Ordinal)), .. listed] };

    public CopyListing WithUnusable(IEnumerable<RemoteRange> ranges) => this with { Unusable = Unusable.Union(ranges) };

    public CopyListing Without(PartitionId id, IReadOnlyCollection<string> keys)
    {
        HashSet<RemoteRange> ranges = [.. keys.Select(key => StoreKeys.RangeOf(id, key)).OfType<RemoteRange>()];
        return this with
        {
            Unlisted = RangeSequence.Of(Unlisted.Where(range => !ranges.Contains(range))),
            Notes = [.. Notes.ExceptBy(keys, note => note.Key)],
        };
    }
}
