using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Chronik.Model;

/// <summary>Checks that also run in Release builds. A violation stops the partition where it happens, never the node.</summary>
internal static class Invariant
{
    public static void Require([DoesNotReturnIf(false)] bool condition, [CallerArgumentExpression(nameof(condition))] string? what = null)
    {
        if (!condition) Violated(what);
    }

    [DoesNotReturn]
    private static void Violated(string? what) => throw new InvariantViolationException($"invariant violated: {what}");
}

/// <summary>An invariant was violated. The owner of the state must stop, and must not try to repair it.</summary>
internal sealed class InvariantViolationException(string message) : Exception(message);
