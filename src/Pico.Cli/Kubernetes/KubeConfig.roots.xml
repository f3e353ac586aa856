<linker>
  <!-- YamlDotNet fills these types by reflection when KubernetesClient reads a kubeconfig file. -->
  <assembly fullname="KubernetesClient">
    <type fullname="k8s.KubeConfigModels.*" preserve="all" />
  </assembly>
</linker>
