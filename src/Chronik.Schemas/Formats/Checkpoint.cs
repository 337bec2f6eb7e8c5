namespace Chronik.Schemas;

/// <summary>The places where long work on schemas lets its caller pause or end it. Neither changes a result.</summary>
internal static class Checkpoint
{
    // The work is synchronous and deeply recursive. A parameter would have to pass through every parser and every rule.
    [ThreadStatic]
    private static Action? _onPass;

    /// <summary>May block or throw, so the caller must hold no lock.</summary>
    public static void Pass() => _onPass?.Invoke();

    public static T Run<T>(Func<T> work, Action onPass)
    {
        Action? outer = _onPass;
        _onPass = onPass;
        try
        {
            return work();
        }
        finally
        {
            _onPass = outer;
        }
    }
}
