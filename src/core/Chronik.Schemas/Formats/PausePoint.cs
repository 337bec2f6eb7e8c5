namespace Chronik.Schemas;

/// <summary>Lets a caller pause or cancel long work on schemas: the work calls <see cref="Pass"/>, which runs the caller's hook.</summary>
internal static class PausePoint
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
