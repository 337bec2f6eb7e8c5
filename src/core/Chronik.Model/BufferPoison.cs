namespace Chronik.Model;

/// <summary>
/// For tests: the pool overwrites each returned buffer, and a use of a returned buffer ends the process. Without that, such a use mostly
/// finds the old bytes, and goes unnoticed.
/// </summary>
internal static class BufferPoison
{
    public const byte Filler = 0xDD;

    /// <summary>
    /// Directory.Build.props sets the switch for test projects; the variable is for the processes that tests start. The JIT treats this
    /// field as a constant, so production code has no checks.
    /// </summary>
    public static readonly bool IsOn = (AppContext.TryGetSwitch("Chronik.PoisonBuffers", out bool isOn) && isOn)
        || Environment.GetEnvironmentVariable("CHRONIK_POISON_BUFFERS") == "1";
}
