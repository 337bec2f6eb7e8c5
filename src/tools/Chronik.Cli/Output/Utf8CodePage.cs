using System.Text;

namespace Chronik.Cli;

/// <summary>Makes a Windows console show the output as UTF-8. The shell shares that setting, so disposing restores it.</summary>
internal sealed class Utf8CodePage : IDisposable
{
    private readonly Encoding _former = Console.OutputEncoding;

    private Utf8CodePage() => Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);

    /// <summary>Null if the output does not go to a Windows console.</summary>
    public static Utf8CodePage? Switch() => OperatingSystem.IsWindows() && !Console.IsOutputRedirected ? new Utf8CodePage() : null;

    public void Dispose() => Console.OutputEncoding = _former;
}
