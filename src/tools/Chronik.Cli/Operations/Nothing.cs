namespace Chronik.Cli;

/// <summary>Tells a person in a sentence that a list is empty. Headings without rows look like a failure.</summary>
internal static class Nothing
{
    /// <returns>False if a program reads the output. It gets the empty list.</returns>
    public static bool TrySay(Session session, string sentence)
    {
        if (session.IsJson || !session.Terminal.IsOutputRead) return false;
        session.PrintSuccess(sentence);
        return true;
    }
}
