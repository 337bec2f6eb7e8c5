namespace Chronik.EndToEnd.Tests.Windows;

/// <summary>A test of the Windows build under Wine; skipped with the reason where something is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WineFactAttribute : FactAttribute
{
    public WineFactAttribute() => Skip = WinePrefix.SkipReason;
}
