namespace Chronik.WebConsole;

/// <summary>The failures of a topic or a group, for its badges.</summary>
/// <param name="IsBlocked">True if the schedule cannot deliver, or if the group's letters cannot be written.</param>
/// <param name="OpenLetters">Dead letters that are neither sent back nor dismissed.</param>
/// <param name="IsPartial">True if there may be more open letters.</param>
/// <param name="Dropped">The records that a group has dropped, in the topics with a recent drop.</param>
internal sealed record FailureMarks(bool IsBlocked, long OpenLetters, bool IsPartial, long Dropped);
