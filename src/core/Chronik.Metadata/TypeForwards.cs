using System.Runtime.CompilerServices;
using Chronik.Metadata;

// The package Chronik.Client has these types. Programs that were compiled against older releases look for them here.
[assembly: TypeForwardedTo(typeof(ConfigChange))]
[assembly: TypeForwardedTo(typeof(ConfigOperation))]
[assembly: TypeForwardedTo(typeof(ConfigResourceKind))]
