using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Marks dead letters as handled, without sending their records.</summary>
internal static class LetterDismissal
{
    private const string Consequences = "A dismissed letter counts as handled for everybody. It stays in its topic until it expires.";

    /// <exception cref="ClientException">The caller may not mark letters, or someone else handles them.</exception>
    public static async Task<LetterOutcome> RunAsync(KafkaCluster cluster, LetterChoice choice, bool isDry)
    {
        await using MarkEditor editor = await MarkEditor.OpenAsync(cluster, choice.Topic, isDry);
        editor.RequirePermission();
        await choice.RequireNamedAsync(cluster, editor.Marks);
        // A sweep reads the letters of a range, and marks those for which the function returns true.
        (long marked, long unmarked) =
            await editor.MarkMatchingAsync(choice.Range, (letter, in _) => choice.Includes(letter, editor.Marks));
        // Marks are stored as spans of offsets. This second sweep selects no letter: it only joins the new spans with those outside the
        // range.
        if (!isDry) await editor.MarkMatchingAsync(range: null, (_, in _) => false);
        string[] refusals = unmarked > 0 ? [$"{Words.Count(unmarked, "letter")} cannot be dismissed: {PartitionMarks.FullMessage}"] : [];
        return new LetterOutcome(marked > 0 ? $"{Words.Count(marked, "letter")} of {choice.Topic}" : null, Consequences, [], refusals)
            .RequireSome();
    }
}
