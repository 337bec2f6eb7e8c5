using Chronik.Client;

namespace Chronik.Admin;

/// <summary>The dead letters that a command or an API call selects.</summary>
/// <remarks>A letter is open until someone resends or dismisses it. Then it is handled, which <see cref="LetterMarks"/> records.</remarks>
/// <param name="Group">Null for all groups.</param>
internal sealed record LetterChoice(LetterRange Range, string? Group = null, bool IncludesHandled = false)
{
    public string Topic => Range.Topic;

    public string NoneOpen => $"Found no open letter{(Group is null ? "" : $" of {TerminalText.Escape(Group)}")} in {Topic}.";

    public bool Includes(DeadLetter letter, LetterMarks marks)
    {
        bool isOfGroup = Group is null || Group == (letter.Group ?? "");
        return isOfGroup && (IncludesHandled || !marks.IsMarked(letter));
    }

    /// <summary>The offsets to read. A single letter is always read, to tell a handled one from a missing one.</summary>
    public LetterRange ToRead(LetterMarks marks) => IncludesHandled || Range.IsOne ? Range : marks.Narrow(Range);

    public IAsyncEnumerable<DeadLetter> ReadAsync(KafkaCluster cluster, LetterMarks marks) => ToRead(marks)
        .ReadAsync(cluster, (partition, in _, in record) => DeadLetter.Read(partition, record)).SelectMany(page => page)
        .Where(letter => Includes(letter, marks)).Select(letter => letter with { IsHandled = marks.IsMarked(letter) });

    /// <exception cref="ClientException">The user has named one letter, and it is missing or handled.</exception>
    public async Task RequireNamedAsync(KafkaCluster cluster, LetterMarks marks)
    {
        if (!Range.IsOne) return;
        DeadLetter letter = await (this with { IncludesHandled = true }).ReadAsync(cluster, marks).FirstOrDefaultAsync()
            ?? throw new ClientException($"{Topic} has no such dead letter.");
        if (Includes(letter, marks)) return;
        throw new ClientException(
            $"The letter {letter.Partition}@{letter.Offset} is handled already. `chronik dead-letter resend` sends it with --again.");
    }
}
