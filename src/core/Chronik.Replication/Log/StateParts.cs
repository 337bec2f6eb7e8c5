using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// The replicated state that features keep in a partition's log, beside its batches. Recovery, checkpoints and snapshots pass it on as a
/// whole, and name no part. Immutable.
/// </summary>
/// <remarks>
/// To add a part, add a parameter. Then <see cref="Read"/> does not compile until the part is declared. <see cref="StateMachine"/> applies
/// the entries, because one entry may change several parts and the log.
/// </remarks>
internal readonly record struct StateParts(DeliveryStates Deliveries, ShareStates Shares, RemoteLog Remote)
{
    private static readonly StatePart<DeliveryStates> DeliveriesPart = new(
        Format: 6, EntryKind.Move, parts => parts.Deliveries, DeliveryStates.Empty, deliveries => deliveries.IsEmpty,
        DeliveryStates.ReadFrom, (deliveries, writer) => deliveries.WriteTo(writer));

    private static readonly StatePart<ShareStates> SharesPart = new(
        Format: 5, EntryKind.Share, parts => parts.Shares, ShareStates.Empty, shares => shares.Groups.IsEmpty || shares.IsExtended,
        reader => ShareStates.ReadFrom(reader, isExtended: false), (shares, writer) => shares.WriteTo(writer));

    /// <summary>Takes the place of <see cref="SharesPart"/> while the state needs it.</summary>
    private static readonly StatePart<ShareStates> ExtendedSharesPart = SharesPart with
    {
        Format = 7,
        IsEmpty = shares => !shares.IsExtended,
        Read = reader => ShareStates.ReadFrom(reader, isExtended: true),
    };

    private static readonly StatePart<RemoteLog> RemotePart = new(
        Format: 4, EntryKind.Remote, parts => parts.Remote, RemoteLog.Empty, remote => remote.IsEmpty,
        RemoteLog.ReadFrom, (remote, writer) => remote.WriteTo(writer));

    public static StateParts Empty => Read(_ => null);

    /// <summary>In the order in which the parts are stored: the newest first, so that an older program refuses at the first byte.</summary>
    public static ImmutableArray<StatePart> All { get; } = ListParts();

    /// <param name="find">Returns the bytes of a part; null if it is empty.</param>
    public static StateParts Read(Func<StatePart, BinaryReader?> find) =>
        new(DeliveriesPart.ReadOrEmpty(find), ReadShares(find), RemotePart.ReadOrEmpty(find));

    private static ShareStates ReadShares(Func<StatePart, BinaryReader?> find) =>
        find(ExtendedSharesPart) is { } reader ? ExtendedSharesPart.Read(reader) : SharesPart.ReadOrEmpty(find);

    /// <summary>Notes which parts <see cref="Read"/> asks for. A second list could lack a part, and still compile.</summary>
    private static ImmutableArray<StatePart> ListParts()
    {
        List<StatePart> parts = [];
        Read(part =>
        {
            parts.Add(part);
            return null;
        });
        return [.. parts.OrderByDescending(part => part.Format)];
    }
}
