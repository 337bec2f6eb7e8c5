namespace Chronik.Metadata;

/// <summary>Tells the operator how a restored or upgraded cluster differs from the old one. Many topics may share one line.</summary>
internal sealed class OperatorNotes
{
    private const int NamesShown = 5;

    private readonly SortedDictionary<string, SortedSet<string>> _names = new(StringComparer.Ordinal);

    /// <summary>One line for each difference; null if there is none.</summary>
    public string? Text => _names.Count == 0 ? null : string.Join('\n', _names.Select(note => $"{note.Key}: {List(note.Value)}."));

    /// <param name="name">The topic or setting that differs.</param>
    public void Add(string difference, string name)
    {
        if (!_names.TryGetValue(difference, out SortedSet<string>? names))
        {
            names = new(StringComparer.Ordinal);
            _names[difference] = names;
        }

        names.Add(name);
    }

    private static string List(SortedSet<string> names) =>
        string.Join(", ", names.Take(NamesShown)) + (names.Count > NamesShown ? $" and {names.Count - NamesShown} more" : "");
}
