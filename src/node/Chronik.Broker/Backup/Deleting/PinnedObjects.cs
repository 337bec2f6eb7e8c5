namespace Chronik.Broker.Backup;

/// <summary>
/// Objects whose time is over, but which a restore needs if it cuts their partition: a rewrite may have replaced them after the last
/// restore point. The <see cref="DeletionGate"/> releases them with the next point.
/// </summary>
internal sealed record PinnedObjects(IReadOnlySet<string> Keys, bool IsReleased = false);
