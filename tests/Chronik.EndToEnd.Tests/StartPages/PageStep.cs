namespace Chronik.EndToEnd.Tests.StartPages;

/// <summary>One thing that a page tells its reader to do.</summary>
internal abstract record PageStep
{
    /// <summary>A command that ends. It is early if the page says "after 15 s": the test repeats it until its output appears.</summary>
    public sealed record Run(string Line, bool IsEarly = false) : PageStep;

    /// <summary>A command that keeps running in a terminal of its own.</summary>
    public sealed record Start(string Line) : PageStep;

    public sealed record Replace(string File, string Code) : PageStep;

    /// <summary>Lines that one terminal shows in this order, since the last command began.</summary>
    public sealed record Expect(string Text) : PageStep;
}
